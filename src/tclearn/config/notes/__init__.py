"""Finds the settings that a user has chosen but that have no effect, and writes a note on each.

A "note" is a warning that does not stop the run. `conditions.py` says when a key has no effect (is
"idle"), and `choices.py` which keys were chosen or dropped. `studies/definition/notes.py` applies
both to a study. An "axis" is a key that a study sweeps, and an "override" is a setting such as
`--set`. A `grammar` is the JSON Schema of a file, and a `tree` its raw values.
"""
