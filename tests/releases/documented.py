"""The names that a checkout's user manual shows, and whether the program still has them.

    python -m tests.releases.documented CHECKOUT FILE     with that checkout's tclearn on the path

A name is one line of text:

    name tclearn.protocols:say       module tclearn.protocols
    argument tclearn:run workers     attribute RunResult.rounds
    command audit                    flag audit --level
    key scenario faults[](crash).at  extra images

The word in parentheses says which kind of section has the key. The user manual is README.md, the
pages and notebooks in docs/, and examples/.
"""

import inspect
import json
import re
import sys
import tomllib
from pathlib import Path
from pkgutil import resolve_name

from . import probe

PYTHON_REFERENCE = Path("docs", "reference", "python.md")
_PYTHON_KINDS = "module ", "name ", "argument "


def list_shown(checkout, session):
    """Return the names that the program has and its manual shows."""
    manual = "\n".join(_read_manual(checkout))
    words = set(re.findall(r"[\w-]+", manual))
    shown = set()
    for dotted in set(_find_python_names(manual)):
        shown |= set(_describe_python_name(dotted))
    for line in _list_offered(checkout, session):
        kind, _, name = line.partition(" ")
        if kind == "command":
            is_shown = f"tclearn {name}" in manual
        elif kind == "extra":
            is_shown = f"\n| `{name}`" in (checkout / "docs/installation.md").read_text("utf-8")
        else:
            is_shown = re.split("[ .]", name)[-1] in words
        if is_shown:
            shown.add(line)
    return sorted(shown)


def find_missing(lines, checkout, session):
    """Return the names that the program no longer has."""
    offered = set(_list_offered(checkout, session))
    for name in {line.split()[1] for line in lines if line.startswith(_PYTHON_KINDS)}:
        offered |= set(_describe_python_name(name.replace(":", ".")))
    return [line for line in lines if line not in offered]


def _read_manual(checkout):
    tools = checkout / "docs" / "generators", checkout / "docs" / "site"
    for file in checkout / "README.md", *checkout.glob("docs/**/*"), *checkout.glob("examples/*"):
        if any(map(file.is_relative_to, tools)):
            continue
        if file.suffix in (".md", ".py", ".yaml", ".txt"):
            yield file.read_text("utf-8")
        elif file.suffix == ".ipynb":
            yield from ("".join(cell["source"]) for cell in json.loads(file.read_bytes())["cells"])


def _find_python_names(manual):
    """Dotted names in imports, in prose, and in the headings of the Python reference."""
    for module, names in re.findall(r"from (tclearn[\w.]*) import (\([^)]*\)|[\w, ]+)", manual):
        yield from (f"{module}.{name}" for name in re.findall(r"(?:^|[(,])\s*(\w+)", names))
    yield from re.findall(r"(?<![\w/.-])tclearn(?:\.\w+)+", manual)
    for module, section in re.findall(r"(?ms)^## (tclearn\.\w+)\n(.*?)(?=^## |\Z)", manual):
        yield from (f"{module}.{name}" for name in re.findall(r"(?m)^### (\w+)$", section))


def _describe_python_name(dotted):
    """Yield the lines of the module or the module's member that a dotted name begins with."""
    module, *rest = dotted.split(".")
    # A function may have the name of its module, and is meant if no further name follows.
    while rest and _resolve(f"{module}.{rest[0]}:"):
        if len(rest) == 1 and callable(_resolve(f"{module}:{rest[0]}")):
            break
        module += f".{rest.pop(0)}"
    if not rest:
        yield f"module {module}"
    elif (value := _resolve(name := f"{module}:{rest[0]}")) is not None:
        yield from (f"module {module}", f"name {name}")
        if inspect.isfunction(value):
            yield from (f"argument {name} {each}" for each in inspect.signature(value).parameters)


def _resolve(name):
    try:
        return resolve_name(name)
    except AttributeError, ImportError:
        return None


def _list_offered(checkout, session):
    """Yield all commands, flags, keys and extras, and the attributes of the results in Python."""
    for name, command in session.commands.items():
        if name:
            yield f"command {name}"
        flags = [flag for each in command.params for flag in (*each.opts, *each.secondary_opts)]
        yield from (f"flag {name or 'tclearn'} {flag}" for flag in flags if flag.startswith("-"))

    for kind, words in ("scenario", ["schema"]), ("study", ["schema", "--study"]):
        schema = json.loads(session.call(words)[1])
        keys = _list_keys(schema, schema["$defs"], "")
        # A study's `scenario` has the keys of a scenario, which need no second line.
        yield from (f"key {kind} {key}" for key in keys if not key.startswith("scenario."))

    project = tomllib.loads((checkout / "pyproject.toml").read_text("utf-8"))["project"]
    yield from (f"extra {name}" for name in project["optional-dependencies"])

    # Users do not import these classes, so they may move. The page is generated from them.
    results = (checkout / PYTHON_REFERENCE).read_text("utf-8").partition("\n## Results\n")[2]
    sections = re.findall(r"(?ms)^### (\w+)\n(.*?)(?=^##|\Z)", results.partition("\n## ")[0])
    for result, section in sections:
        yield from (f"attribute {result}.{name}" for name in re.findall(r"(?m)^- `(\w+)", section))


def _list_keys(node, definitions, path):
    """Yield the keys of a JSON Schema by their paths, because the names of classes may change."""
    if not isinstance(node, dict):
        return
    if name := node.get("$ref", "").rpartition("/")[2]:
        others = {key: each for key, each in definitions.items() if key != name}  # no cycles
        yield from _list_keys(definitions.get(name), others, path)
    for choice in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
        yield from _list_keys(choice, definitions, path)
    yield from _list_keys(node.get("items"), definitions, f"{path}[]")
    yield from _list_keys(node.get("additionalProperties"), definitions, f"{path}.*")
    properties = node.get("properties", {})
    tags = [
        properties[key]["const"] for key in node.get("required", ()) if "const" in properties[key]
    ]
    section = f"{path}({','.join(tags)})" if tags else path
    for key, below in properties.items():
        yield (inner := f"{section}.{key}".lstrip("."))
        yield from _list_keys(below, definitions, inner)


def main():
    checkout, file = map(Path, sys.argv[1:])
    file.write_text("\n".join(list_shown(checkout, probe.start_session())) + "\n", "utf-8")


if __name__ == "__main__":
    main()
