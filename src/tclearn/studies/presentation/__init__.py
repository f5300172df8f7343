"""The results of a study as sentences, tables and files for papers.

Each answer has one description: the name of its statistic, and the conditions that decided it. The
terminal, the page, the exported tables and the figures all show it. Start with `description.py`.
"""
