"""Observes a run from outside the hospitals: invariants, result rows, traffic, stalls.

Start with `chain_follower.py`, which gives all observers the same blocks, members and model.
`accountant.py` collects diagnostics (*accounts*) of rounds, hospitals and faults, and `causes.py`
says why a slot was lost. The tests in `tests/relations/` give each number a second source.

The *observers* are these monitors: they see everything, and influence nothing. Hospitals report
events to `run_monitor.py`, through methods that are named after the event, such as `submitted` or
`appended`. An *instance* is a hospital or its Byzantine twin, and a *replica* is its copy of the
ledger. A slot is *lost* if it ends without an accepted block.
"""
