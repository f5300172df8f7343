"""Plugins: the Python files that a scenario names, and the permission to run them.

Start with `plugins`, which loads them, and `permission`. The "siblings" of a plugin are the modules
that it imports from its own folder. A "repeatable" plugin runs with randomness and clocks blocked.
"""
