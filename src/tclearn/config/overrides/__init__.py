"""Applies overrides to a scenario, and drops the keys of its file that no longer fit.

Overrides come from the command line or from Python.
"""
