"""The append-only ledger of a coalition, and its audit. It needs neither torch nor simpy.

Each hospital keeps a replica of one chain of blocks. A block has a core, which says what was
decided and names the hash of the core before it, and a seal with the signatures of those who
agreed. Writers and auditors apply the same pure rules, so a stranger can check a replica from its
files. Here a block is altered, and the next one no longer fits:

    >>> from dataclasses import replace
    >>> import tclearn
    >>> from tclearn.ledger import chain
    >>> from tclearn.ledger.format.block import core_hash, decode_block
    >>> from tclearn.ledger.storage.segments import read_records
    >>> run = tclearn.run({"scenario": "tiny", "hospitals": 4, "rounds": 1})
    >>> records = read_records(run.path / "ledger" / "hospital-1")
    >>> genesis, first, last = [decode_block(record.payload)[0] for record in records]
    >>> def check_chain(genesis, *blocks):
    ...     state = chain.start(genesis, core_hash(genesis.core))
    ...     for block in blocks:
    ...         state = chain.extend(state, block, core_hash(block.core))
    >>> check_chain(genesis, first, last)
    >>> postdated = replace(first.core, time_us=first.core.time_us + 1)
    >>> check_chain(genesis, replace(first, core=postdated), last)
    Traceback (most recent call last):
    tclearn.ledger.errors.Violation: ...expected previous core hash ...

Main terms:

- The *genesis* is block 0. It lists the members, their keys and the rules. A *launch* is one
  execution of a scenario; signatures cover its id, so that they count in no other run.
- A *slot* is the decision on one block, and its *candidate* is what is put to the vote: a model, or
  a *notice*, which is a governance request such as a membership change or a rollback.
- A *verdict* is a hospital's signed decision to accept or reject a candidate. Models are scored on
  the shared validation set G and on each hospital's local validation set L.
- An *author* is a hospital that contributed an update. Under secure aggregation, a *collection* is
  the block that fixes the set of masked updates, and an *epoch* is the lifetime of a set of keys.
- A *checkpoint* is the signed Merkle root of a replica, which other hospitals cosign as
  *witnesses*. An *anchor* is a copy of such roots that is kept outside the run.
- A *barrier* is a height after which hospitals sign under a new nonce (`format.restart`).
- A block is *certified* if its seal has the votes of a quorum. Its *core hash* identifies it, and
  is often called `value`, since it is the value that consensus decides. The *head* is the last one.
- A *step* is the change from one model to the next. A model's *total* is the file with the sum of
  its updates, which can be checked against their commitments.

Read first:

1. `format/block.py` defines a block and its bytes.
2. `chain.py` says which block may follow which.
3. `audit/run.py` checks the replicas of a run, with their signatures, and compares them.

The hospital is in `tclearn.simulation.coalition.hospital`. It appends blocks in
`tclearn.simulation.coalition.state.replica`.
"""
