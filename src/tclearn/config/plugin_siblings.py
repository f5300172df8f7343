"""The siblings of a user's file: the modules in its folder that it imports, directly or not.

They are found by reading the import statements, so that a run can commit to them without running
any code. They never enter `sys.path`: two folders may each have their own `utils.py`.
"""

import ast
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from .errors import ScenarioError

SIBLINGS_MAX: Final = 200

_NEVER_SIBLINGS: Final = frozenset({*sys.stdlib_module_names, "tclearn"})
_PACKAGE_FILE: Final = "__init__.py"

Siblings = Mapping[str, bytes]
"""The content of each sibling by its path from the folder, such as `nets/unet.py`."""


def find_siblings(file: Path, read: Callable[[Path], bytes]) -> Siblings:
    """Return the siblings of a file, sorted by path.

    Raises:
        ScenarioError: One cannot be read, or there are too many.
    """
    found: dict[str, bytes] = {}
    waiting = [(file.name, read(file))]
    while waiting:
        importer, source = waiting.pop()
        for module in _list_imports(source, _package_of(importer)):
            path = next((each for each in _paths_of(module) if _holds(file.parent, each)), None)
            if path is None or path == file.name or path in found:
                continue
            if len(found) == SIBLINGS_MAX:
                limit = f"imports more than {SIBLINGS_MAX} files of its folder"
                raise ScenarioError(f"{file.name}: {limit}; install them as a package elsewhere")
            found[path] = read(file.parent / path)
            waiting.append((path, found[path]))
    return dict(sorted(found.items()))


def _holds(folder: Path, path: str) -> bool:
    """Whether a folder has a file. A link that leaves it does not count: a run may be anybody's."""
    with suppress(OSError):
        file = folder / path
        return file.is_file() and file.resolve().is_relative_to(folder.resolve())
    return False


def _paths_of(module: str) -> tuple[str, str]:
    """The files that may hold a module, in Python's order."""
    stem = module.replace(".", "/")
    return f"{stem}/{_PACKAGE_FILE}", f"{stem}.py"


def _package_of(path: str) -> str:
    return ".".join(path.split("/")[:-1])


def _absolute_name(name: str, package: str, level: int) -> str:
    """The name of an imported module from the folder; `level` counts the leading dots."""
    parents = package.split(".") if package and level else []
    return ".".join(filter(None, (*parents[: max(0, len(parents) - level + 1)], name)))


def _lineage(module: str) -> Iterator[str]:
    """Yield `a`, `a.b` and `a.b.c` for `a.b.c`."""
    parts = module.split(".") if module else []
    return (".".join(parts[: count + 1]) for count in range(len(parts)))


@lru_cache(1024)
def _list_imports(source: bytes, package: str) -> tuple[str, ...]:
    """All names that the import statements of a file may load as modules."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return ()  # running the file reports it
    names = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names += [each.name for each in node.names]
        elif isinstance(node, ast.ImportFrom):
            parent = _absolute_name(node.module or "", package, node.level)
            names += [f"{parent}.{each.name}".lstrip(".") for each in node.names]
    wanted = (name for name in names if name.partition(".")[0] not in _NEVER_SIBLINGS)
    return tuple(dict.fromkeys(each for name in wanted for each in _lineage(name)))


class SiblingImporter:
    """The `__import__` of one execution of a user's file; it executes each sibling once."""

    def __init__(
        self, main: ModuleType, file: Path, siblings: Siblings, built_in: Mapping[str, Any]
    ) -> None:
        """Serve the module `main` of a file; `built_in` has the import of installed packages."""
        self.built_in = {**built_in, "__import__": self}
        """The built-in names for the file and its siblings."""
        self._import_installed = built_in["__import__"]
        self._main = main
        self._file = file
        self._siblings = siblings
        self._root = f"{main.__name__}_folder"
        self._modules = {"": ModuleType(self._root)}
        sys.modules[self._root] = self._modules[""]
        modules = (each.removesuffix(".py").removesuffix("/__init__") for each in siblings)
        self._names = {name for each in modules for name in _lineage(each.replace("/", "."))}

    def __call__(
        self,
        name: str,
        globals: Mapping[str, Any] | None = None,  # noqa: A002 (the names of `__import__`)
        locals: Mapping[str, Any] | None = None,  # noqa: A002 (likewise)
        fromlist: Sequence[str] | None = (),
        level: int = 0,
    ) -> Any:
        """Import a sibling, or else an installed module."""
        package = str((globals or {}).get("__package__") or "").partition(".")[2]
        full_name = _absolute_name(name, package, level)
        if full_name == self._file.stem and globals is not vars(self._main):
            return self._main
        if not level and full_name.partition(".")[0] not in self._names:
            return self._import_installed(name, globals, locals, fromlist, level)
        for each in _lineage(full_name):
            self._load(each)
        for attribute in fromlist or ():
            if (child := f"{full_name}.{attribute}".lstrip(".")) in self._names:
                self._load(child)
        return self._modules[full_name if fromlist else full_name.partition(".")[0]]

    def _load(self, name: str) -> None:
        if name in self._modules:
            return
        if name not in self._names:
            raise ModuleNotFoundError(f"No module named '{name}'")
        module = self._modules[name] = ModuleType(f"{self._root}.{name}")
        sys.modules[module.__name__] = module  # dataclasses and pickle look there
        path = next((each for each in _paths_of(name) if each in self._siblings), None)
        if path is not None:  # a folder needs no __init__.py
            module.__package__ = f"{self._root}.{_package_of(path)}".rstrip(".")
            vars(module)["__builtins__"] = self.built_in
            try:
                code = compile(self._siblings[path], str(self._file.parent / path), "exec")
                exec(code, vars(module))  # noqa: S102 (a person allowed it)
            except BaseException:
                del self._modules[name]
                raise
        parent, _, child = name.rpartition(".")
        setattr(self._modules[parent], child, module)
