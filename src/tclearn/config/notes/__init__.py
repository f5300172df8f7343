"""Finds the settings that a user has chosen but that have no effect, and writes a note on each.

`conditions.py` says when a key cannot act, and `choices.py` which keys were chosen or dropped.
`studies/definition/notes.py` applies both to a study.
"""
