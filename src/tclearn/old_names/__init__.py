"""Module names of earlier releases: each still imports, with a warning that gives the new name.

`table` lists them, `finder` resolves them, and `startup` loads the finder for names without
``tclearn.``.
"""

from .finder import Finder, install
from .table import PACKAGES

__all__ = ["PACKAGES", "Finder", "install"]
