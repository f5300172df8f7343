"""Aggregation of updates: the mean, which one attacker can move anywhere, and robust rules.

`mean` is federated averaging, and `rules` has the robust rules with their sources. `chain` runs
them in a round, with their state, and `tolerance` says how many updates each needs.
`fedadam` turns an aggregate into the server's step.
`ledger/rule_notes.py` reads the state and the weights back from a model file.
"""
