"""Reads the cells of a table as numbers, dates, names and codes, whatever file they came from.

Start with `table.py`, which holds the cells. `measurements.py` reads a column as numbers, and
`conversions.py` reads one as the names of categories or ids. An ambiguous cell is rejected with its
location. "Value labels" are the texts that SPSS, Stata and SAS attach to numeric codes.
"""
