"""Finds the settings that a user has chosen but that have no effect, and words a note on each."""
