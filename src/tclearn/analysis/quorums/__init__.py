"""Finds the nodes that can halt or fork a network, from its quorum sets (``tclearn quorums``).

A *blocking set* halts the network by crashing, and a *splitting set* can fork it by lying. The
*core* consists of the strongly connected components that contain a quorum. An *orbit* is a family
of sets that differ only by interchangeable nodes. An *FBAS* is a federated Byzantine agreement
system.

Start with `graph`: a *trust graph* is a set of nodes with their quorum sets. `inputs` loads one
from a file or scenario, `report` analyses it, `words` formats the results, and `suggest` proposes
quorum sets. The algorithms are in `consensus.quorums.analysis`.
"""
