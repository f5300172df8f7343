"""The version of tclearn: every run and study records it."""

__version__ = "0.18.0.dev0"
