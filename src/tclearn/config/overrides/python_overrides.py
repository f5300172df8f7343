"""Converts Python objects into command-line settings.

A user's file may be given as a path, a module or source text. A class or function is accepted only
if its file can be found. The whole file is then used, because the function may depend on it.
"""

import inspect
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, Final, TypeAlias

from ..errors import ScenarioError
from ..user_code.plugin_refs import SUFFIX

FILES_MAX: Final = 10_000
"""The most saved source files with one name."""

_WITHOUT_CODE: Final = frozenset({"arguments", "data", "description"})
"""The keys under which multi-line text is not source code, except in `data.partition`."""

Settings: TypeAlias = Sequence[str] | Mapping[str, object]
"""Settings as ``--set`` takes them, or values by their paths."""


def to_cli_settings(settings: Settings, beside: str | Path) -> tuple[str, ...]:
    """Convert settings to the form of ``--set``. Source code is saved as `beside`.py.

    Raises:
        ScenarioError: The file of a class or function cannot be found.
    """
    if isinstance(settings, str):
        return (settings,)
    if not isinstance(settings, Mapping):
        return tuple(settings)
    writer = _YamlWriter(Path(beside))
    return tuple(f"{key}={writer.text(value, str(key))}" for key, value in settings.items())


def as_text(scenario: Mapping[str, object], beside: str | Path) -> str:
    """Convert keys and values to YAML. Source code is saved as `beside`.py.

    Raises:
        ScenarioError: A value cannot be written in a scenario file.
    """
    return _YamlWriter(Path(beside)).text(scenario, "the scenario")


class _YamlWriter:
    """Converts objects to references, and saves source text to files."""

    def __init__(self, beside: Path) -> None:
        self._source_stem = beside

    def text(self, value: object, where: str) -> str:
        """Return a value as JSON, which is also valid YAML."""
        try:
            return json.dumps(self.plain(value, where), ensure_ascii=False)
        except (TypeError, ValueError) as error:
            raise ScenarioError(f"{where}: {error}") from None

    def plain(self, value: Any, path: str) -> Any:
        """Return the value at a dotted path in the form of a scenario file."""
        match value:
            case Mapping():
                return {
                    str(key): self.plain(entry, f"{path}.{key}") for key, entry in value.items()
                }
            case list() | tuple() | range():
                return [self.plain(entry, path) for entry in value]
            case set() | frozenset():
                return sorted(self.plain(entry, path) for entry in value)
            case str() if "\n" in value and _may_be_code(path):
                return self._save_source(value)
            case Path():
                return str(value)
            case ModuleType():
                return _require_source_file(
                    getattr(value, "__file__", None), f"the module {value.__name__}"
                )
            case _ if isinstance(value, type | FunctionType) or hasattr(value, "__wrapped__"):
                return _reference_to(value)
            case _ if hasattr(value, "tolist"):  # scalars and arrays of numpy and pandas
                return self.plain(value.tolist(), path)
            case _:
                return value

    def _save_source(self, text: str) -> str:
        stem = self._source_stem.name
        names = (f"{stem}{SUFFIX}", *(f"{stem}-{number}{SUFFIX}" for number in range(2, FILES_MAX)))
        for file in map(self._source_stem.with_name, names):
            if not file.exists():
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_bytes(text.encode())
                return str(file)
            if file.is_file() and file.read_bytes() == text.encode():
                return str(file)
        raise ScenarioError(
            f"{self._source_stem}{SUFFIX}: too many files of this name; remove some"
        )


def _may_be_code(path: str) -> bool:
    """Whether multi-line text at a dotted path is source code."""
    steps = path.split(".")
    return steps[-2:] == ["data", "partition"] or _WITHOUT_CODE.isdisjoint(steps)


def _reference_to(definition: Any) -> str:
    """The file and name of a class or function."""
    undecorated = inspect.unwrap(definition)
    name = undecorated.__qualname__
    in_file = getattr(undecorated, "__globals__", {}).get(name)
    if in_file is undecorated and undecorated is not definition:
        raise ScenarioError(f"{name}: only its own file runs, so apply the decorator there")
    try:
        file = inspect.getsourcefile(undecorated)
    except TypeError:  # it was not defined in a file
        file = None
    if not name.isidentifier():
        raise ScenarioError(f"{name}: expected a class or function at the top of a file")
    return f"{_require_source_file(file, name)}:{name}"


def _require_source_file(file: str | None, what: str) -> str:
    if file is None or not file.endswith(SUFFIX) or not Path(file).is_file():
        raise ScenarioError(
            f"{what}: its source file cannot be found; write it to a file (in a notebook, a cell "
            "that begins with %%writefile mine.py), and give 'mine.py'"
        )
    return file
