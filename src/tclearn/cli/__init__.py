"""The ``tclearn`` command line. Each command imports the libraries it needs only when it runs.

A command is a function that returns its text and its JSON as one value, and `output` prints one of
them. Start with `commands/audit.py` for an example, and then read `main`, which turns errors into
messages and exit statuses.
"""

from .main import main

__all__ = ["main"]
