"""Reads a file into a `Table`, with a module for each format.

The readers are `delimited.py`, `workbook.py`, `parquet.py` and `statistical.py` (SPSS, Stata and
SAS). They find the header and skip what is not data, but do not interpret a cell.
`small_tables.py` reads auxiliary files of any format as rows of text.

A new format needs a reader here, a suffix in `files/suffixes.py`, and a case in
`read_stored_table` of `sources.py`.
"""
