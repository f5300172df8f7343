"""Formats results as lines, tables and JSON, for the command line and for notebooks.

Most modules serve one command, and return an `Output`. Printing it is left to the caller. G is the
shared validation set, L a hospital's local one, and T the test set.
"""
