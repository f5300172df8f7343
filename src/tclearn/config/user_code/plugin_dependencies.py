"""The dependencies of users' files: the modules that they import from outside their own folder.

A run neither copies them nor commits to them, because an auditor's machine has its own. They are
compared only before work is resumed, so that no result mixes two versions. Like siblings, they are
found by reading the import statements, which also shows those that only a worker will execute.

An installed library counts by its version, and the libraries that it uses in turn do not count. Any
other module counts by its content, and its imports are followed. That includes editable installs.
Computing a kept result again would show more, but would refuse training that is not reproducible.
"""

import pkgutil
from collections.abc import Iterable, Mapping, Set
from contextlib import suppress
from functools import cache
from importlib.machinery import ModuleSpec
from importlib.metadata import packages_distributions, version
from importlib.util import find_spec
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import sha256

from .plugin_siblings import ALWAYS_INSTALLED, list_imports, list_outside_imports
from .plugins import execute_unless_loaded, read_content, read_siblings

_LIBRARY_FOLDERS: Final = frozenset({"site-packages", "dist-packages"})
_PATH_EDITORS: Final = frozenset({"site", "sys"})
"""The modules with which a file can change where its imports are found."""


def describe_dependencies(code: Iterable[str]) -> dict[str, str]:
    """Return the version or the SHA-256 of each dependency that this process can find, by name.

    Args:
        code: The paths of users' files, each followed by its siblings, as in `read_sources`.

    Raises:
        ScenarioError: One of these files cannot be read.
    """
    waiting = _list_direct_imports(code)
    list_libraries = cache(packages_distributions)  # it takes a while, and is seldom needed
    described: dict[str, str] = {}
    seen: set[str] = set()
    while waiting:
        name = waiting.pop()
        top = name.partition(".")[0]
        if name in seen or top in ALWAYS_INSTALLED:
            continue
        seen.add(name)
        spec = _find_module(name)
        if spec is None or spec.origin is None:
            continue
        file = Path(spec.origin)
        if _LIBRARY_FOLDERS.intersection(file.parts) and top in list_libraries():
            described[top] = ", ".join(sorted(set(map(version, list_libraries()[top]))))
            continue
        with suppress(OSError):  # the import fails too, or the module is in an archive
            content = file.read_bytes()
            described[name] = sha256(content).hex()
            imports = list_imports(content, spec.parent or "", as_script=False)
            waiting.update(each.name for each in imports)
    return dict(sorted(described.items()))


def find_changed(before: Mapping[str, str], now: Mapping[str, str]) -> list[str]:
    """The names in which two results of `describe_dependencies` differ."""
    return sorted({name for name, _ in before.items() ^ now.items()})


def _list_direct_imports(code: Iterable[str]) -> set[str]:
    """Return the modules that custom code imports from outside its own folder."""
    imported: set[str] = set()
    covered: set[Path] = set()
    for file in map(Path, code):
        if file not in covered:
            siblings = read_siblings(file)
            covered.update(file.parent / path for path in siblings)
            names = list_outside_imports({file.name: read_content(file), **siblings})
            if _may_edit_path(names):
                execute_unless_loaded(file)
            imported |= names
    return imported


def _may_edit_path(imported: Set[str]) -> bool:
    """Whether a file with these imports must be executed before its dependencies can be found."""
    tops = {name.partition(".")[0] for name in imported}
    edits_path = bool(tops & _PATH_EDITORS)
    return any(edits_path or _find_module(top) is None for top in tops - ALWAYS_INSTALLED)


def _find_module(name: str) -> ModuleSpec | None:
    """Find a module as an import would, but without executing the packages above it."""
    parent, _, _ = name.rpartition(".")
    if not parent:
        with suppress(ImportError, ValueError):  # a script has no spec
            return find_spec(name)
        return None
    package = _find_module(parent)
    folders = (package and package.submodule_search_locations) or ()
    finders = filter(None, map(pkgutil.get_importer, folders))
    return next(filter(None, (finder.find_spec(name) for finder in finders)), None)
