"""The import hook that resolves old module names.

An old name gives the same module object as the new one. A user's folder of the same name, with or
without an `__init__.py`, and other installed packages take precedence.
"""

import sys
from collections.abc import Sequence
from importlib import import_module, util
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import CodeType, ModuleType
from typing import Final
from warnings import warn_explicit

from .table import PACKAGES, new_name

_HOME: Final = (Path(__file__).parents[1] / "ledger").resolve().parent
"""The folder with the core packages: the root of a checkout, or the installed `tclearn`."""
_SCENARIOS: Final = Path(__file__).with_name("scenarios") / "__init__.py"
"""The stub for the former package `tclearn.scenarios`, which was split into several packages."""
_STARTUP_FINDERS: Final = ("TclearnStartupFinder", __name__)
"""The names of the `startup` finder: today's, and that of editable installs before 0.5.0."""


class Finder:
    """Finds modules by their old names, before all other finders."""

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return an alias for the module that had this name, unless another package owns it."""
        if name == "tclearn.scenarios":
            return util.spec_from_file_location(name, _SCENARIOS)
        top = name.partition(".")[0]
        if top in PACKAGES:
            if name == top and path is not None:  # editors ask for submodules by their last word
                return None
            parent = sys.modules.get(name.rpartition(".")[0])
            if parent is None or parent.__name__.partition(".")[0] != "tclearn":
                foreign_spec = _find_elsewhere(name, path, target)
                if foreign_spec is not None or getattr(parent, "__file__", None) is not None:
                    return foreign_spec
        elif top != "tclearn":
            return None
        new = new_name(name)
        spec = None if new == name else _find_existing(new)
        return None if spec is None else _alias(name, spec)


class _AliasLoader:
    """Loads a module under its new name.

    Implements `importlib.abc.ExecutionLoader` without inheriting from it, which is slow to import.
    """

    def __init__(self, spec: ModuleSpec) -> None:
        self._spec = spec

    def is_package(self, _: str) -> bool:
        return self._spec.submodule_search_locations is not None

    def get_filename(self, _: str) -> str:
        return str(self._spec.origin)

    def get_source(self, name: str) -> str:
        return Path(self.get_filename(name)).read_text("utf-8")

    def get_code(self, _: str) -> CodeType:
        """Code for ``python -m``, which runs the module in its new package."""
        run = f"run_module({self._spec.name!r}, run_name='__main__', alter_sys=True)"
        return compile(f"from runpy import run_module; {run}", "<old name>", "exec")

    def create_module(self, _: ModuleSpec) -> None:
        return None

    def exec_module(self, placeholder: ModuleType) -> None:
        old, new = placeholder.__name__, self._spec.name
        warn_importer(old, f"{old} is now {new}: import it by this name")
        sys.modules[old] = import_module(new)
        package, _, child = old.rpartition(".")
        if package and callable(getattr(sys.modules[package], child, None)):
            sys.modules[package].__class__ = _PackageWithFunctions


class _PackageWithFunctions(ModuleType):
    """A package that exports a function under the name of a module, such as `cli.main`.

    The import system would replace the function when it loads the module by a second name.
    """

    def __setattr__(self, name: str, value: object) -> None:
        if not (isinstance(value, ModuleType) and callable(getattr(self, name, None))):
            super().__setattr__(name, value)


def install() -> None:
    """Put `Finder` first in `sys.meta_path`, and remove the temporary finder of `startup`."""
    others = [
        each for each in sys.meta_path if getattr(each, "__name__", "") not in _STARTUP_FINDERS
    ]
    sys.meta_path[:] = [Finder, *(each for each in others if each is not Finder)]


def _alias(name: str, spec: ModuleSpec) -> ModuleSpec:
    alias = ModuleSpec(name, _AliasLoader(spec), origin=spec.origin)  # type: ignore[arg-type]  # it has the methods of a Loader
    alias.submodule_search_locations = spec.submodule_search_locations
    return alias


def _find_elsewhere(
    name: str, path: Sequence[str] | None, target: ModuleType | None
) -> ModuleSpec | None:
    for finder in sys.meta_path:
        places = path
        if finder is PathFinder and path is None:
            places = [each for each in sys.path if Path(each).resolve() != _HOME]
        if finder is not Finder and (spec := finder.find_spec(name, places, target)):
            return spec
    return None


def _find_existing(module: str) -> ModuleSpec | None:
    try:
        return util.find_spec(module)
    except ModuleNotFoundError:  # its parent package is missing
        return None


def warn_importer(name: str, message: str) -> None:
    """Warn at the caller's import statement, only for the module it named and not its parents."""
    frame, requested_name = sys._getframe(2), name
    while frame.f_back is not None and (
        "importlib" in frame.f_code.co_filename
        or frame.f_globals.get("__name__") in ("site", "_tclearn_old_names", __name__)
    ):
        if frame.f_code.co_name == "_find_and_load":
            requested_name = frame.f_locals["name"]
        frame = frame.f_back
    if name == requested_name:
        warn_explicit(
            message,
            DeprecationWarning,
            filename=frame.f_code.co_filename,
            lineno=frame.f_lineno,
            module=frame.f_globals.get("__name__", "<unknown>"),
            registry=frame.f_globals.setdefault("__warningregistry__", {}),
        )
