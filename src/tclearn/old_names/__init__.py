"""Keeps the module names of earlier releases importable, with a warning that gives the new name.

`table` maps old names to new ones, and `finder` is the import hook that resolves them. `startup`
loads that hook for the oldest names, which have no ``tclearn.`` prefix.
"""

from .finder import Finder, install
from .table import PACKAGES

__all__ = ["PACKAGES", "Finder", "install"]
