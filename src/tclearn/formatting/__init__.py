"""Formats values, lines and tables for terminals, HTML reports, Markdown and LaTeX.

Start with `parts.py`, which defines the *parts* of an output, such as lines and tables, as plain
values. `terminal.py`, `markup.py` (HTML), `markdown.py` and `latex.py` render them. `humanize.py`
formats numbers and names, `settings.py` the settings that a message advises, and `spreadsheet.py`
writes CSV.
"""
