"""The HTML report of a run, and the explanations that it shares with the terminal.

Start with `report`, which assembles the sections. `summary` and `ending_text` say how the run
ended, and `advice` suggests settings if that was unexpected. `failed_fork` explains an unsuccessful
attempt to fork, and `ledger_values` reads the values that the ledger proves. A run's *accounts* are
its diagnostics: which faults acted, and why rounds were lost. G is the shared validation set, L a
hospital's local one, and T the test set.
"""
