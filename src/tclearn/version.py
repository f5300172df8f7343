"""The version of tclearn: every run and study records it."""

__version__ = "0.17.0"
