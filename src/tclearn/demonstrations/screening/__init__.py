"""Screening under encryption, outside a run, and a patient's personal vault.

Start with `running.py`, which screens the test set of a run, or the `people.py` of a cohort.
`years.py` repeats that as visits accumulate, and `vault/` lets owner, researcher and cloud exchange
files. The encrypted arithmetic is in `simulation/screening/`, because a run can end with it.
"""
