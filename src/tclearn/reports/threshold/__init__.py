"""Presents the result of `tclearn threshold`, as text and as an HTML report.

Start with `summary` for the terminal, or `report` for HTML. A *row* is the threshold of one kind of
failure, and a *drop* is how much an attack lowers the score on the test set T. `studies.threshold`
computes them, and defines the other terms.
"""
