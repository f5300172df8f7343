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
from typing import Any, Final, NamedTuple

from ..errors import ScenarioError
from .permission import code_read, code_received

SIBLINGS_MAX: Final = 200
PACKAGE_SUFFIX: Final = "_folder"
"""Appended to the module name of a user's file to name the package of its siblings."""

ALWAYS_INSTALLED: Final = frozenset({*sys.stdlib_module_names, "numpy", "tclearn", "torch"})
"""The packages that no sibling can replace; `provenance` records their versions."""
_PACKAGE_FILE: Final = "__init__.py"

Siblings = Mapping[str, bytes]
"""The content of each sibling by its path from the folder, such as `nets/unet.py`."""


class Import(NamedTuple):
    """A module that an import statement may load."""

    name: str
    """The module's full dotted name, relative to the folder of the user's file."""
    is_relative: bool


def seek_siblings(file: Path, read: Callable[[Path], bytes]) -> Mapping[str, bytes | None]:
    """Map each path that a file's imports could load to its content, or to None if it is absent.

    Raises:
        ScenarioError: A sibling cannot be read, or there are too many.
    """

    def look_up(path: str) -> bytes | None:
        sibling = file.parent / path
        # A worker's folder may hold other modules than the client's, or none.
        if str(file) in code_received() or not sibling.exists():
            return code_read().get(str(sibling))
        return read(sibling) if holds_file(file.parent, path) else None

    sought: dict[str, bytes | None] = {}
    sibling_count = 0
    waiting = [(file.name, read(file))]
    while waiting:
        importer, source = waiting.pop()
        for name, is_relative in list_imports(source, _package_of(importer)):
            if not is_relative and _means_installed(name, look_up):
                continue
            for path in _paths_of(name):
                if path == file.name or sought.get(path) is not None:
                    break
                sought[path] = content = look_up(path)
                if content is not None:
                    sibling_count += 1
                    waiting.append((path, content))
                    break
            if sibling_count > SIBLINGS_MAX:
                limit = f"imports more than {SIBLINGS_MAX} files of its folder"
                raise ScenarioError(f"{file.name}: {limit}; install them as a package elsewhere")
    return dict(sorted(sought.items()))


def list_outside_imports(sources: Mapping[str, bytes]) -> set[str]:
    """The modules that a file and its siblings, given by path, may import from elsewhere."""
    in_folder = {path.partition("/")[0].removesuffix(".py") for path in sources}
    return {
        name
        for path, source in sources.items()
        for name, is_relative in list_imports(source, _package_of(path), as_script=False)
        if not is_relative
        and (name.partition(".")[0] not in in_folder or _means_installed(name, sources.get))
    }


def _means_installed(name: str, look_up: Callable[[str], bytes | None]) -> bool:
    """Whether an absolute import refers to an installed package, rather than to a sibling.

    A file that imports its own name, such as a `monai.py` with `import monai`, is only named after
    the package that it uses. What is installed is not asked: it differs on an auditor's machine.
    """
    top = name.partition(".")[0]
    if top in ALWAYS_INSTALLED:
        return True
    source = look_up(f"{top}.py")
    return source is not None and Import(top, is_relative=False) in list_imports(source, "")


def holds_file(folder: Path, path: str) -> bool:
    """Whether a folder contains a file.

    Links that leave the folder do not count, because a run's folder may be untrusted.
    """
    with suppress(OSError):
        file = folder / path
        if not file.is_file() or not file.resolve().is_relative_to(folder.resolve()):
            return False
        # On macOS and Windows, `from nets import UNet` would also find nets/unet.py.
        steps = (file, *file.parents[: path.count("/")])
        return all(step.name in (entry.name for entry in step.parent.iterdir()) for step in steps)
    return False


def _paths_of(module: str) -> tuple[str, str]:
    """The files that may hold a module, in Python's order."""
    stem = module.replace(".", "/")
    return f"{stem}/{_PACKAGE_FILE}", f"{stem}.py"


def _package_of(path: str) -> str:
    return ".".join(path.split("/")[:-1])


def _absolute_name(name: str, package: str, level: int) -> str:
    """Resolve an import to a module name relative to the code's folder; `level` counts its dots."""
    parents = package.split(".") if package and level else []
    return ".".join(filter(None, (*parents[: max(0, len(parents) - level + 1)], name)))


def _lineage(module: str) -> Iterator[str]:
    """Yield `a`, `a.b` and `a.b.c` for `a.b.c`."""
    parts = module.split(".") if module else []
    return (".".join(parts[: count + 1]) for count in range(len(parts)))


@lru_cache(1024)
def list_imports(source: bytes, package: str, *, as_script: bool = True) -> tuple[Import, ...]:
    """All modules that the import statements of a file may load.

    Args:
        as_script: Whether to include those under `if __name__ == "__main__"`, which tclearn never
            executes. Siblings include them, because the digests of stored runs do.
    """
    try:
        tree = ast.parse(source)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return ()  # running the file reports it
    tree.body = [node for node in tree.body if as_script or not _is_main_guard(node)]
    imports = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names = [name.name for name in node.names]
        elif isinstance(node, ast.ImportFrom):
            parent = _absolute_name(node.module or "", package, node.level)
            names = [f"{parent}.{name.name}".lstrip(".") for name in node.names]
        else:
            continue
        is_relative = isinstance(node, ast.ImportFrom) and node.level > 0
        imports += [Import(package, is_relative) for name in names for package in _lineage(name)]
    return tuple(dict.fromkeys(imports))


def _is_main_guard(node: ast.stmt) -> bool:
    if not isinstance(node, ast.If) or node.orelse:
        return False
    return ast.unparse(node.test) == "__name__ == '__main__'"


class SiblingImporter:
    """The `__import__` of one execution of a user's file; it executes each sibling once."""

    def __init__(
        self,
        main: ModuleType,
        file: Path,
        home: Path,
        source: bytes,
        siblings: Siblings,
        built_in: Mapping[str, Any],
    ) -> None:
        """Serve the module `main` of a file; `built_in` has the import of installed packages."""
        self.built_in = {**built_in, "__import__": self}
        """The built-in names for the file and its siblings."""
        self._import_installed = built_in["__import__"]
        self._file = file
        self._home = home
        self._sources = {file.name: source, **siblings}
        self._root = main.__name__ + PACKAGE_SUFFIX
        self._modules = {"": ModuleType(self._root), file.stem: main}
        sys.modules[self._root] = self._modules[""]
        setattr(self._modules[""], file.stem, main)
        modules = (source.removesuffix(".py").removesuffix("/__init__") for source in self._sources)
        self._names = {name for module in modules for name in _lineage(module.replace("/", "."))}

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
        is_in_folder = full_name.partition(".")[0] in self._names
        if not level and (not is_in_folder or _means_installed(name, self._sources.get)):
            return self._import_installed(name, globals, locals, fromlist, level)
        for each in _lineage(full_name):
            self._load(each)
        for attribute in fromlist or ():
            child = f"{full_name}.{attribute}".lstrip(".")
            if child in self._names and not hasattr(self._modules[full_name], attribute):
                self._load(child)
        return self._modules[full_name if fromlist else full_name.partition(".")[0]]

    def _load(self, name: str) -> None:
        if name in self._modules:
            return
        if name not in self._names:
            raise ModuleNotFoundError(f"No module named '{name}'")
        module = self._modules[name] = ModuleType(f"{self._root}.{name}")
        sys.modules[module.__name__] = module  # dataclasses and pickle look there
        path = next((path for path in _paths_of(name) if path in self._sources), None)
        if path is not None:  # a folder needs no __init__.py
            module.__package__ = f"{self._root}.{_package_of(path)}".rstrip(".")
            module.__file__ = str(self._home / path)
            vars(module)["__builtins__"] = self.built_in
            try:
                code = compile(self._sources[path], str(self._file.parent / path), "exec")
                exec(code, vars(module))  # noqa: S102 (a person allowed it)
            except BaseException:
                del self._modules[name]
                raise
        parent, _, child = name.rpartition(".")
        setattr(self._modules[parent], child, module)
