"""The outcome of a stored run, as one value shown by the terminal, HTML reports and comparisons.

Start with `RunEnding` in `run_ending.py`. It combines the run's summary, tables and ledger, and
opens the ledger only if the first two are not enough.
"""
