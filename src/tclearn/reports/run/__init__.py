"""The HTML report of a run, and the explanations that it shares with the terminal.

Start with `report`, which assembles the sections. `answers` and `ending_text` say how the run
ended, and `advice` says what to do if that was unexpected. `ledger_values` reads the values that
the ledger proves. A run's *accounts* are its diagnostics: which faults acted, and why rounds were
lost. G is the shared validation set, L a hospital's local one, and T the test set.
"""
