"""Plugins: the Python files that a scenario names, and the permission to run them."""
