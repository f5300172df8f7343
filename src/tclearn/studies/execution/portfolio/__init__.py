"""A portfolio of adversaries that take turns to search for a safety violation.

    arena        the coalition under attack, and the choice of its Byzantine hospitals ("liars")
    schemes      what liars and the network do, as faults: one function for each adversary
    exploring    the twins search and the guided search as adversaries
    attacks      the numbered, reproducible sequence of attacks

They attack consensus alone, in which each hospital is assigned its justified value. Verdicts
would only hinder most attacks.
"""
