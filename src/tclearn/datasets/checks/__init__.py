"""Checks and descriptions of data, for `data check` and for every command that starts training.

The user states what data cannot show: the outcome, its positive class, the patient and the site.
Every column then gets the same tests of its values, and no test reads a column's name. A wrong
guess is fixed by asking or refusing, never by a better guess.

Nothing here decides how a run reads its data. What is clear becomes a key of a generated scenario,
which the user can see and change, so this package never changes a stored result. An import contract
keeps the readers from using it. `column_inference.py` finds the types of columns, `examine_data` in
`column_warnings.py` runs the tests, which yield the values of `fl.data.findings`, and
`declaring.py` acts on those.

A "fold" column assigns rows to training or testing. `spec` is a `TableSpec`, the roles of the
columns; `declared` is the part of it that the user gave.
"""
