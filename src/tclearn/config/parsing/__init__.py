"""Parses YAML into a `document.Document` with line numbers, and explains the errors in it.

Start with `document`. In this package, the "grammar" of a file is its JSON Schema, and a "tree" is
its raw, unchecked values.
"""
