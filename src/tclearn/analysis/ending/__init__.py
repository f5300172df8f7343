"""How a stored run ended, as one value that the terminal, the page and comparisons all show.

Start with `RunEnding` in `run_ending.py`. It joins the run's summary, its tables and its ledger,
and opens the ledger only where the others cannot tell.
"""
