"""Byzantine agreement on one opaque value per slot: SCP, PBFT, and simpler votes to compare with.

A node is a pure state machine. Its `step` takes an event and returns effects, such as a broadcast
or a timer. It has no clock, network or keys, so a run and a search for counterexamples drive the
same code. Here a queue is the network, and three of four nodes decide while the fourth is down:

    >>> from tclearn.consensus.messages import Begin, Broadcast, Externalize, Justified, Receive
    >>> from tclearn.consensus.protocols.scp import ScpNode
    >>> from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
    >>> from tclearn.consensus.quorums.sets import two_thirds_of
    >>> names = ["h1", "h2", "h3", "h4"]
    >>> trust = CompiledQuorumSets({name: two_thirds_of(names) for name in names})
    >>> nodes = {name: ScpNode(name, trust) for name in names[:3]}
    >>> value = b"a block".ljust(32)
    >>> begin = Begin(slot=1, leader="h1", absent=bytes(32), previous=bytes(32))
    >>> queue = [(name, event) for event in (begin, Justified(1, value)) for name in nodes]
    >>> while queue:
    ...     name, event = queue.pop(0)
    ...     for effect in nodes[name].step(event):
    ...         if isinstance(effect, Broadcast):
    ...             message = Receive(name, effect.statement)
    ...             queue += [(peer, message) for peer in nodes if peer != name]
    ...         elif isinstance(effect, Externalize):
    ...             print(name, "decides", effect.value.strip())
    h3 decides b'a block'
    h1 decides b'a block'
    h2 decides b'a block'

Read first:

1. `messages.py` lists the events and the effects.
2. `quorums/sets.py` says whose agreement is enough.
3. `protocols/scp/balloting.py` leads from a candidate to a decision.

A *slot* is the decision on one block, and a *statement* is a signed message. A *verdict* is a
hospital's signed decision to accept or reject the slot's candidate. `validity.py` derives from the
verdicts which values are `Justified`, that is, which may be decided. The *shell* is the code around
a node that owns the clock, the network, the keys and the disk.

The hospital is in `tclearn.simulation.coalition.hospital`. The effects of its node are carried out
by `tclearn.simulation.engine.driver`.

The package stays plain Python, because mypyc would need a wheel for each Python and platform.
"""
