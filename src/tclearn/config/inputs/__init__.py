"""Reads the files that a user names, and notices if one changes during a command."""
