"""Reads table files, as saved by people, programs and spreadsheets, into numbers and names.

Start with `table`, which holds the cells of a file. `measurements` reads a column as numbers, and
`names` reads one as categories or ids. A *gap* is a missing value, and a *remark* is a warning for
the user.

This package knows nothing about training. An ambiguous cell is rejected with its location.
"""
