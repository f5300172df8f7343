"""Finds the nodes that can halt or fork a network, from its quorum sets (``tclearn quorums``).

Start with `graph`: a *trust graph* is a set of nodes with their quorum sets. `inputs` loads one
from a file or scenario, `report` analyses it, `words` formats the results, and `suggest` proposes
quorum sets. The algorithms are in `consensus.quorums.analysis`.
"""
