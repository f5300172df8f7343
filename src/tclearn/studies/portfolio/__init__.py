"""A portfolio of adversaries that take turns to search for a safety violation.

    arena        the coalition that is attacked, and who may lie in it
    schemes      what liars and the network do, as faults: one function for each adversary
    exploring    the twins search and the guided search as adversaries
    attacks      attack after attack, numbered: the same number is the same attack

They attack the bare agreement, in which each hospital is assigned its justified value. Verdicts
would only hinder most attacks.
"""
