"""Use whichever tclearn is on the path, and note its public names and its verdicts.

`record` runs this file as a script against a release, so it imports nothing of the tests. The tests
use the same functions on today's program. A public name is one line of text, such as
``option audit --level`` or ``json audit replicas[].height``.
"""

import csv
import inspect
import json
import os
import re
import shutil
import sys
import tomllib
from collections.abc import Callable, Iterable, Iterator
from contextlib import redirect_stdout
from enum import Enum
from importlib import import_module
from importlib.util import find_spec
from io import StringIO
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, NewType

import typer

COMMANDS = Path(__file__).with_name("commands.toml")
_ORIGIN = Path(getattr(find_spec("tclearn"), "origin", "none"))
CLI = "tclearn.cli" if _ORIGIN.with_name("cli").is_dir() else "scenarios.cli"
VERDICT_KEYS = frozenset(
    {"verdict", "code", "culprits", "node", "chain_id", "chain_head", "core_hash", "root", "member"}
)
"""Keys of --json whose values a later version must reproduce from the same files."""

Call = Callable[[list[str]], tuple[int, str]]
"""Runs the command line; returns the exit status and stdout."""


class Session:
    """Runs commands in the current directory, and collects the --json keys that they print."""

    def __init__(self, app: typer.Typer, call: Call) -> None:
        self.commands = dict(_commands(typer.main.get_command(app), ""))
        self.call = call
        self.names: set[str] = set()

    def run(self, line: str) -> dict[str, Any]:
        """Run a line of `commands.toml`; return its status and the verdicts in its output."""
        typed, _, redirected = line.partition(" > ")
        words = [_expanded(word) for word in typed.split()]
        name = " ".join(words[:2]) if " ".join(words[:2]) in self.commands else words[0]
        parameters = self.commands[name].params if name in self.commands else []
        as_json = "--show" not in words and any("--json" in each.opts for each in parameters)
        status, out = self.call([*words, "--json"] if as_json else words)
        if redirected and out:
            Path(redirected).write_text(out, "utf-8")
        found = list(_leaves(json.loads(out))) if as_json and out else []
        self.names |= {f"json {name} {path}" for path, _ in found}
        verdicts: dict[str, list[Any]] = {}
        for path, value in found:
            if path.rpartition(".")[2] in VERDICT_KEYS and not any(_leaves(value)):
                verdicts.setdefault(path, []).append(value)
        if name == "run":  # a new chain commits to the sources that wrote it
            verdicts = {path: each for path, each in verdicts.items() if "chain" not in path}
        return {"status": status, **verdicts}

    def declared(self) -> Iterator[str]:
        """Commands, options, and the keys of scenarios and studies."""
        for name, command in self.commands.items():
            yield f"command {name or 'tclearn'}"
            flags = [flag for each in command.params for flag in each.opts if flag[0] == "-"]
            yield from (f"option {name or 'tclearn'} {flag}" for flag in flags)
        for kind, words in ("scenario", ["schema"]), ("study", ["schema", "--study"]):
            schema = json.loads(self.call(words)[1])
            yield from (f"key {kind} {key}" for key in _schema_keys(schema, schema["$defs"]))


def stored_names() -> Iterator[str]:
    """Places of figures and of files in runs and studies, CSV columns, and keys of JSON files."""
    yield from (f"file {path.as_posix()}" for path in Path("figures").glob("*/*"))
    files = [
        *Path("runs").glob("*/**/*"),
        *Path("studies").glob("*/**/*"),
        *Path().glob("history.*"),
    ]
    for path in filter(Path.is_file, files):
        place = "/".join(path.parts[:1] + path.parts[2:])
        place = re.sub(r"(sha256|cells|evidence|checkpoints|inputs)/.*", r"\1/*", generalise(place))
        yield f"file {place}"
        if path.suffix == ".csv":
            header = next(csv.reader(path.read_text("utf-8").splitlines()))
            yield from (f"column {place} {column}" for column in header)
        if path.suffix == ".json":
            yield from (f"json {place} {key}" for key, _ in _leaves(json.loads(path.read_bytes())))


def column_orders() -> Iterator[str]:
    """The columns of each CSV file and data frame in their order, as ``order PLACE a,b,c``."""
    files = [*Path().glob("history.*"), *Path("out/full").glob("*")]
    files += [path for folder in ("runs", "studies") for path in Path(folder).glob("*/**/*")]
    for path in files:
        if path.suffix == ".csv" and "inputs" not in path.parts:
            yield f"order {path.as_posix()} {path.read_text('utf-8').splitlines()[0]}"
    for function, folder in _FRAMES:
        result = resolve_name(f"tclearn:{function}")(folder)
        for attribute in (each for each in dir(result) if not each.startswith("_")):
            if columns := ",".join(map(str, getattr(getattr(result, attribute), "columns", ()))):
                yield f"order {function}({folder}).{attribute} {columns}"


_FRAMES = [
    ("load_run", "runs/fedavg"),
    *(("load_study", folder) for folder in ("studies/thresholds", "studies/scores", "out/full")),
]
"""The results whose data frames are recorded: a run, and a study of each fidelity."""


def list_exports() -> Iterator[str]:
    """The names in every `__all__` of the program, as ``module:name``."""
    # The core packages are symbolic links in a checkout.
    for folder, _, files in os.walk(_ORIGIN.parent, followlinks=True):
        for path in (Path(folder, file) for file in files if file.endswith(".py")):
            if re.search(r"^__all__\b", path.read_text("utf-8"), re.MULTILINE):
                steps = path.relative_to(_ORIGIN.parents[1]).with_suffix("").parts
                module = ".".join(steps).removesuffix(".__init__")
                yield from (f"{module}:{name}" for name in import_module(module).__all__)


def signatures(imports: Iterable[str]) -> Iterator[str]:
    """Importable names (``module:name``), and their arguments."""
    for each in imports:
        value = resolve_name(each)
        yield f"import {each}"
        is_error = isinstance(value, type) and issubclass(value, Exception)
        if callable(value) and not is_error and not isinstance(value, NewType):
            yield from _arguments(each, value)


def python_names(imports: list[str]) -> Iterator[str]:
    """Importable names (``module:name``), their arguments, and attributes of what they load."""
    yield from signatures(imports)
    for each in imports:
        if folder := _OPENS.get(each.partition(":")[2]):
            yield from _attributes(f"{each}()", resolve_name(each)(folder))


_OPENS = {"load_run": "runs/fedavg", "audit": "runs/fedavg", "load_study": "studies/thresholds"}


def _attributes(name: str, result: object) -> Iterator[str]:
    for attribute in (each for each in dir(result) if not each.startswith("_")):
        yield f"attribute {name}.{attribute}"
        value = getattr(result, attribute)
        if inspect.ismethod(value):
            yield from _arguments(f"{name}.{attribute}", value)
        yield from (f"column {name}.{attribute} {each}" for each in getattr(value, "columns", ()))


def attribute_types() -> Iterator[str]:
    """The types in the results that Python programs load, as ``type audit().level enum``."""
    for function, folder in (*_OPENS.items(), ("audit", "runs/fork")):
        yield from _types(f"{function}()", resolve_name(f"tclearn:{function}")(folder), depth=2)


def _types(name: str, value: object, depth: int) -> Iterator[str]:
    """Exact types, because writers of YAML refuse subclasses. Our class names are internal."""
    if value is None or callable(value):
        return
    if isinstance(value, Enum):
        yield f"type {name} enum"
    elif type(value).__module__.startswith("tclearn"):
        yield f"type {name} object"
        for attribute in dir(value) if depth else ():
            if not attribute.startswith(("_", "model_")):  # pydantic warns about its own
                yield from _types(f"{name}.{attribute}", getattr(value, attribute), depth - 1)
    else:
        yield f"type {name} {'Path' if isinstance(value, Path) else type(value).__name__}"
        for item in value if isinstance(value, list | tuple) else ():
            yield from _types(f"{name}[]", item, depth)


def _arguments(name: str, function: Callable[..., Any]) -> Iterator[str]:
    parameters = inspect.signature(function).parameters.values()
    for position, each in enumerate(parameters):
        if each.kind is not each.POSITIONAL_ONLY:
            yield f"argument {name} {each.name}"
        if each.kind is not each.KEYWORD_ONLY:
            yield f"argument {name} {each.name} at {position}"
        if each.default is not each.empty:
            yield f"argument {name} {each.name} optional"


def _commands(command: Any, name: str) -> Iterator[tuple[str, Any]]:
    yield name, command
    for word, below in getattr(command, "commands", {}).items():
        yield from _commands(below, f"{name} {word}".strip())


def _expanded(word: str) -> str:
    if word == "{signer}" and Path("seal.json").exists():
        return json.loads(Path("seal.json").read_bytes())["signer"]
    if word == "{cell}":
        return min(Path("studies/thresholds/cells").iterdir()).stem
    return str(min(Path().glob(word), default=word)) if "*" in word else word


def generalise(text: str) -> str:
    """Replace the parts of a name that are values of one run: digests and hospitals."""
    text = re.sub(r"\b[0-9a-f]{64}\b", "DIGEST", text)
    return re.sub(r"hospital-\d+([./]twin)?", "HOSPITAL", text)


def _leaves(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Every key of a JSON value as a path, with its value."""
    if isinstance(value, list):
        for item in value:
            yield from _leaves(item, f"{path}[]")
    elif isinstance(value, dict):
        for key, item in value.items():
            below = f"{path}.{generalise(key)}".lstrip(".")
            yield below, item
            yield from _leaves(item, below)


def _schema_keys(node: Any, definitions: dict[str, Any], path: str = "") -> Iterator[str]:
    """Every key of a JSON Schema as a path, and ``path=word`` for each word that it allows."""
    if not isinstance(node, dict):
        return
    if name := node.get("$ref", "").rpartition("/")[2]:
        others = {key: each for key, each in definitions.items() if key != name}  # no cycles
        yield from _schema_keys(definitions.get(name), others, path)
    for choice in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
        yield from _schema_keys(choice, definitions, path)
    yield from (f"{path}={word}" for word in (*node.get("enum", ()), node.get("const")) if word)
    yield from _schema_keys(node.get("items"), definitions, f"{path}[]")
    yield from _schema_keys(node.get("additionalProperties"), definitions, f"{path}.*")
    for key, below in node.get("properties", {}).items():
        yield (inner := f"{path}.{key}".lstrip("."))
        yield from _schema_keys(below, definitions, inner)


def _call(words: list[str]) -> tuple[int, str]:
    sys.argv = ["tclearn", *words]
    sys.stderr.write(" ".join(sys.argv) + "\n")
    with redirect_stdout(StringIO()) as out:
        try:
            import_module(f"{CLI}.main").main()
        except SystemExit as end:
            if end.code == 70:
                sys.exit("the release crashed: is one of its libraries missing?")
            return int(end.code or 0), out.getvalue()
    raise AssertionError("the command line did not exit")


def main() -> None:
    """Run all commands, copy what the writers stored, and write what was seen as JSON."""
    stored, result, *imports = sys.argv[1:]
    groups = tomllib.loads(COMMANDS.read_text("utf-8"))
    session = Session(import_module(f"{CLI}.app").app, _call)
    seen = {"write": {line: {"status": session.run(line)["status"]} for line in groups["write"]}}
    shutil.copytree(".", stored)
    names = {*session.declared(), *stored_names(), *python_names(imports), *attribute_types()}
    Path("out").mkdir()
    runs = sorted(each.parent.name for each in Path("runs").glob("*/run.json"))
    lines = [line.format(run=run) for run in runs for line in groups["read_each"]]
    seen["read"] = {line: session.run(line) for line in (*lines, *groups["read"])}
    seen["other"] = {line: {"status": session.run(line)["status"]} for line in groups["other"]}
    details = sorted({*signatures(list_exports()), *column_orders()})
    Path(result).write_text(json.dumps([seen, sorted(names | session.names), details]), "utf-8")


if __name__ == "__main__":
    main()
