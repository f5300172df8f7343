"""A hospital's learning.

In each round, an honest hospital takes its `records`, makes an update in `training`, builds or
rebuilds the candidate in `combination`, and judges it in `validation`.
Faults act through `attacks`.

Before the run, `setup` derives the plan that all of them follow. `plan.py` defines it, and the
other modules beside it hold what several parts share. Start with `plan.py`.
"""
