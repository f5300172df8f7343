"""Loads tclearn when a program imports one of the top-level packages of tclearn 0.1.0.

This file is installed as `_tclearn_old_names`, and `tclearn_old_names.pth` imports it whenever
Python starts. It therefore imports nothing slow, and leaves the packages of others alone.
"""

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

PACKAGES = ("consensus", "crypto", "fl", "ledger", "scenarios")


class TclearnStartupFinder:
    """Stands in for `tclearn.old_names.Finder` until tclearn is imported."""

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Import tclearn to resolve an old name, unless another package has that name."""
        if name.partition(".")[0] not in PACKAGES:
            return None
        # A checkout has folders of these names too, and only tclearn can tell whose they are.
        if PathFinder.find_spec(name, path) is not None and not _is_checkout_on_path():
            return None
        from tclearn.old_names import Finder

        return Finder.find_spec(name, path, target)


def install() -> None:
    """Put the finder before all others."""
    if TclearnStartupFinder not in sys.meta_path:
        sys.meta_path.insert(0, TclearnStartupFinder)


def _is_checkout_on_path() -> bool:
    from pathlib import Path

    return any(Path(folder, "src", "tclearn").is_dir() for folder in sys.path)
