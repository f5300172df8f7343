"""Reads table files, as saved by people, programs and spreadsheets, into numbers and names.

Start with `table`, which holds the cells of a file. `measurements` reads a column as numbers, and
`names` reads one as categories or ids. This package knows nothing about training. An ambiguous cell
is rejected with its location.

A "gap" is a missing value, a "marker" is a text or number that stands for one, and a "remark" is a
warning for the user. "Value labels" are the texts that SPSS, Stata and SAS attach to numeric codes.
To "fold" a text is to normalise it for comparison. "New" patients are those for whom a trained
model predicts; their cells must be read as the training data were.
"""
