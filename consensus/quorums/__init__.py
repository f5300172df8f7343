"""Quorum sets: as declared, compiled to bit masks, and analysed.

Start with `sets`, which has the plain definitions. `bitsets` is their fast version, and
`analysis/` finds the nodes that can halt or split a network.
"""
