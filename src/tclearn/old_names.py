"""Old import names: `ledger.audit` is `tclearn.ledger.audit`, with a warning that says so.

A user's folder of the same name, with or without an `__init__.py`, and other installed packages
take precedence. An old name resolves to tclearn only if nothing else provides it.

This module is loaded in three ways. `install/old_names.pth` loads it when an old name is imported.
`import tclearn` loads it in installations without that file. In a checkout on the path, Python
finds the packages by their old names, and their `__init__` calls `find_again`.
"""

import sys
from collections.abc import Sequence
from importlib import import_module, util
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import CodeType, MappingProxyType, ModuleType
from typing import Final
from warnings import warn_explicit

PACKAGES: Final = ("consensus", "crypto", "fl", "ledger", "scenarios")
"""The packages of tclearn, named as the folders at the root of the repository."""

MOVED: Final = MappingProxyType({"scenarios.results": "tclearn"})
"""Modules whose new name is not the old one prefixed with `tclearn.`."""

_HOME: Final = Path(__file__).with_name("ledger").resolve().parent
"""The folder that contains the packages: the root of a checkout, or `tclearn` if it is installed.
"""


class Finder:
    """Finds modules by their old names, before all other finders."""

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Find another package's module of this name, or else ours."""
        if name.partition(".")[0] not in PACKAGES:
            return None
        parent = sys.modules.get(name.rpartition(".")[0])
        if parent is None or parent.__name__.partition(".")[0] != "tclearn":
            theirs = _of_others(name, path, target)
            if theirs is not None or getattr(parent, "__file__", None) is not None:
                return theirs
        new = MOVED.get(name, f"tclearn.{name}")
        if not _exists(new):
            return None
        _warn(name, new)
        loader = _Loader(new)
        return ModuleSpec(name, loader, is_package=loader.is_package)  # type: ignore[arg-type]  # its base is slow to load


class _Loader:
    """Returns the module that was imported under its new name, unchanged."""

    def __init__(self, new: str) -> None:
        self._module = import_module(new)
        self._spec = self._module.__spec__
        self.is_package = hasattr(self._module, "__path__")

    def get_code(self, _: str) -> CodeType:
        """Return the module's code, for `python -m`."""
        file = Path(str(self._module.__file__))
        return compile(file.read_bytes(), file, "exec")

    def create_module(self, _: ModuleSpec) -> ModuleType:
        return self._module

    def exec_module(self, module: ModuleType) -> None:
        module.__spec__ = self._spec  # the import system has just replaced it


def install() -> None:
    """Put the finder before all others, and remove the placeholder of the `.pth` file."""
    others = [each for each in sys.meta_path if getattr(each, "__name__", "") != __name__]
    sys.meta_path[:] = [Finder, *(each for each in others if each is not Finder)]


def find_again(package: str) -> None:
    """Import a package again through the finder, after Python has found it in a checkout."""
    install()
    del sys.modules[package]
    import_module(package)


def _of_others(
    name: str, path: Sequence[str] | None, target: ModuleType | None
) -> ModuleSpec | None:
    for finder in sys.meta_path:
        places = path
        if finder is PathFinder and path is None:
            places = [each for each in sys.path if Path(each).resolve() != _HOME]
        if finder is not Finder and (found := finder.find_spec(name, places, target)):
            return found
    return None


def _exists(module: str) -> bool:
    try:
        return util.find_spec(module) is not None
    except ModuleNotFoundError:  # its parent package is missing
        return False


def _warn(name: str, new: str) -> None:
    """Warn once at the import statement, although parent packages are imported first."""
    # Frames of the `.pth` line, of this module and of a checkout's package are not the importer.
    between = ("site", __name__, name.partition(".")[0])
    frame, asked = sys._getframe(2), name
    while frame.f_back is not None and (
        "importlib" in frame.f_code.co_filename or frame.f_globals["__name__"] in between
    ):
        if frame.f_code.co_name == "_find_and_load":
            asked = frame.f_locals["name"]
        frame = frame.f_back
    if name == asked:
        warn_explicit(
            f"{name} is now {new}: import it by this name",
            DeprecationWarning,
            filename=frame.f_code.co_filename,
            lineno=frame.f_lineno,
            module=frame.f_globals["__name__"],
            registry=frame.f_globals.setdefault("__warningregistry__", {}),
        )
