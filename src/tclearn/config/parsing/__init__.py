"""Parses YAML into a `document.Document` with line numbers, and explains the errors in it.

Start with `document`. In this package, the "grammar" of a file is its JSON Schema, and a "tree" is
its raw, unchecked values. A "path" is the keys and indices that lead to a value, and a "place" is
the line or the `--set` override that wrote it. A "mistake" is one structured error, and its
`sentence` is the message. A "relation" is a check between several values. A "word" is one of the
fixed choices of a key, and an "axis" is a key that a study sweeps.
"""
