"""Aggregation of updates: the mean, which one attacker can move anywhere, and robust rules.

`mean` is federated averaging, and `rules` has the robust rules with their sources. A scenario may
list several rules that run one after the other, such as clipping and then the median. `chain` runs
such a list in a round, and `tolerance` says how many updates each rule needs. `fedadam` turns an
aggregate into the server's step.

The "author" of an update is the hospital that trained it. "Notes" are extra tensors in a model
file, with the state of the rules and the weight of each update; `ledger/rule_notes.py` reads them
back.
"""
