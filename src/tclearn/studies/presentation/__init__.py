"""Presents the results of a study as text and tables.

Each answer has one description: the name of its statistic, and the conditions that affected it. The
terminal, the HTML report, the exported tables and the figures all show that description. Start with
`description.py`.
"""
