"""The command ``tclearn``. Each command loads the libraries it needs only when it runs."""

from .main import main

__all__ = ["main"]
