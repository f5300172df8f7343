"""Shared building blocks of the commands in `cli/` and `demonstrations/`.

A command is a function that returns its text and its JSON as one value. `command.py` registers it,
`options.py` has the options that commands share, and `output.py` prints the result.
"""
