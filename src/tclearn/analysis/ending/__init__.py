"""The outcome of a stored run, as one value shown by the terminal, HTML reports and comparisons.

Start with `RunEnding` in `run_ending.py`. It combines the run's summary (`run.facts`), its CSV
tables and its ledger, and opens the ledger only if the first two are not enough. A *slot* is the
decision on one block, and the *end block* closes a ledger. The summary's `accounts` describe the
final state of each hospital. A hospital is *convicted* if its own signatures prove misconduct.
"""
