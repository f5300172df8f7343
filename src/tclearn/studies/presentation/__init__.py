"""Presents the results of a study as text and tables.

Each answer has one description: the name of its statistic, and the *conditions* (caveats) that
affected it. The terminal, the HTML report, the exported tables and the figures all show that
description. Start with `description.py`.

A *cell* is one combination of axis values, a *family* is the cells that differ only in the number
of faulty hospitals, and `of` is the name of a measure. A threshold is a pair of numbers of faulty
hospitals: the property `held` with the first, and was `broken` with the second. A `Part` is a line
or a table of output.
"""
