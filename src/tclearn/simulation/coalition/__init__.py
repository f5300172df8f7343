"""Hospitals that train a model and record it on a ledger: the payload of a full run.

`bootstrap` makes a coalition from a scenario, `run` simulates it, and `outcome` is the result.
`provisioning` gives each hospital its own part of the coalition. Start with `run`.
`fl_only` trains without messages or signatures, and `exact_learning` says whether that suffices.
Each subpackage imports only later ones:

    monitor      invariants and result rows, observed from outside the hospitals
    hospital     the payload: opens slots, handles messages, validates, appends blocks
    aggregation  sums of updates in plaintext, masked or encrypted
    governance   membership changes, rollbacks, opinions, peer review
    state        `Slot` (one slot), `Incarnation` (until a crash), two contexts (the whole run)
    learning     training, norm proofs, privacy noise, validation
    wire         messages, signatures, ciphertexts, blocks

`costs.py` gives each computation its simulated time, from the operations that
`fl/models/operations.py` counts. `workers.py` runs computations side by side. `keys.py` derives
all keys from the run's secret, and `sites.py` finds the test patients of each site.
`committee_split.py` attacks voting committees.

Terms: a *slot* is the decision on one block, and a *round* is one step of learning. The leader of a
slot sends a *draft*, the proposed block with its files, whose subject is the *candidate*. The
*authors* of a model are the hospitals that contributed updates to it. G is the shared validation
set, L a hospital's local validation set, and T the test set.

A *notice* is a governance request, such as to join or to roll back a model. A hospital's *replica*
is its copy of the ledger, and its *incarnation* is its state from a start to the next crash. The
*observer* collects results from outside the hospitals, and never influences them.
"""
