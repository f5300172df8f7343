"""Adversaries that look for a violation of safety, in turn, each with what it knows.

    arena        the coalition that is attacked, and who may lie in it
    schemes      what liars and the network do, as faults: one function for each adversary
    exploring    the twins search and the guided search as adversaries
    attacks      attack after attack, numbered: the same number is the same attack

Agreement is attacked by itself: each hospital is told what it may decide. Verdicts before it would
only stand in the way of most attacks.
"""

__all__ = ["attacks"]
