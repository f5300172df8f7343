"""The ``tclearn`` command line. Each command imports the libraries it needs only when it runs.

Start with `commands/audit.py` for an example of a command, and then read `main`, which turns errors
into messages and exit statuses. `app` lists all commands, also those of `demonstrations/`.
"""

from .main import main

__all__ = ["main"]
