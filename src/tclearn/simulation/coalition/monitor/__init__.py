"""Observes a run from outside the hospitals: invariants, result rows, traffic, stalls.

Start with `chain_follower.py`, which gives all observers the same blocks, members and model.
`accountant.py` collects diagnostics (*accounts*) of rounds, hospitals and faults, and `causes.py`
says why a slot was lost. The tests in `tests/relations/` give each number a second source.
"""
