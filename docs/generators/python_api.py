"""The reference page of the Python API, from signatures and docstrings; see reference.py."""

import ast
import inspect
import re
from collections.abc import Iterator
from functools import cached_property
from importlib import import_module
from itertools import pairwise
from pkgutil import resolve_name
from typing import Any

RESULTS = {
    "RunResult": "tclearn.simulation.runs.reading.results",
    "PreprocessingModel": "tclearn.fl.models.pipeline",
    "StudyResults": "tclearn.studies.results",
    "FaultTolerance": "tclearn.studies.threshold.result",
    "AuditReport": "tclearn.ledger.audit",
    "Replay": "tclearn.analysis.replay.replay_run",
    "SharedCopy": "tclearn.simulation.runs.reading.sharing",
    "PackedRun": "tclearn.simulation.runs.reading.packing",
    "Comparison": "tclearn.analysis.replay.comparison",
    "QuorumAnalysis": "tclearn.analysis.quorums.report",
    "DataDictionary": "tclearn.reports.data.dictionary",
}
"""The types that the functions of `tclearn` return, with their modules."""
DESCRIBED = ("RunResult", "PreprocessingModel", "StudyResults")
"""The classes whose attributes are described; those of the others are only named."""
PLUGINS = ("tclearn.protocols", "tclearn.adversaries")
IMPORTED = {
    "tclearn.crypto.encoding": ("encode", "decode"),
    "tclearn.crypto.norm_proof": ("parameters", "commit", "Context", "prove", "verify"),
    "tclearn.fl.planning.dosing": ("DosePlanning",),
    "tclearn.reports.run_charts": ("learning_charts",),
    "tclearn.reports.drawing": ("svg",),
}
"""What the manual, the notebooks and the examples import from other modules."""
HOOKS = ("parts", "forward")
"""Methods that tclearn or torch calls, and a user does not."""
DEFAULT_SIZE_MAX = 20


def page() -> str:
    """Return the page."""
    lines = [
        "# Python reference",
        "",
        "Every public name; [tclearn in Python](../own-code.md#tclearn-in-python) introduces them,",
        "and `help()` adds types and details. `make docs` generates this page.",
        "",
        "## tclearn",
        "",
    ]
    described: set[str] = set()
    for name, value in _exports("tclearn"):
        lines += _entry(name, value)
        lines += (each for each in _arguments(value) if each not in described)
        described.update(lines)
    lines += ["", "An argument that is not described means the same as further up."]
    lines += ["", "## Results", ""]
    for name, module in RESULTS.items():
        lines += _entry(name, resolve_name(f"{module}:{name}"))
    for module in PLUGINS:
        lines += ["", f"## {module}", ""]
        lines += (line for each in _exports(module) for line in _entry(*each))
    lines += ["", "## Other modules", ""]
    for module, names in IMPORTED.items():
        for name in names:
            lines += _entry(f"{module}.{name}", resolve_name(f"{module}:{name}"))
    return "\n".join(lines) + "\n"


def _exports(module: str) -> list[tuple[str, Any]]:
    """Functions first, in the order of the source."""
    found = [(name, resolve_name(f"{module}:{name}")) for name in import_module(module).__all__]
    functions = [each for each in found if inspect.isfunction(each[1])]
    functions.sort(key=lambda each: each[1].__code__.co_firstlineno)
    return functions + [each for each in found if each not in functions]


def _entry(name: str, value: Any) -> Iterator[str]:
    if inspect.isfunction(value):
        returned = str(inspect.signature(value).return_annotation).removeprefix("lazy.")
        arrow = f" → `{returned}`" if returned in RESULTS else ""
        yield f"- `{name}{_parameters(value)}`{arrow}: {_summary(value.__doc__)}"
    elif not inspect.isclass(value):
        yield f"- `{name}`"
    elif issubclass(value, Exception):
        base = next(each for each in value.__mro__[1:] if _is_public_error(each))
        yield f"- `{name}({base.__name__})`: {_summary(value.__doc__)}"
    elif name in DESCRIBED:
        yield f"- `{name}`: {_summary(value.__doc__)}"
        yield from (f"  - `{each}`: {_summary(text)}" for each, text in _attributes(value))
    else:
        parameters = "" if name in RESULTS else _parameters(value)
        given = re.findall(r"\w+", parameters)
        others = [f"`{each}`" for each, _ in _attributes(value) if each not in given]
        has = f" It has {', '.join(others)}." if others else ""
        yield f"- `{name}{parameters}`: {_summary(value.__doc__)}{has}"


def _is_public_error(kind: type) -> bool:
    return kind is Exception or kind.__name__ in import_module("tclearn").__all__


def _arguments(value: Any) -> Iterator[str]:
    block = (inspect.getdoc(value) or "").partition("\nArgs:\n")[2].partition("\n\n")[0]
    for argument, text in re.findall(r"^    (\w+): (.*(?:\n     .*)*)", block, re.MULTILINE):
        if not re.fullmatch(r"See `\w+`\.", text):
            yield f"  - `{argument}`: {_summary(text)}"


def _attributes(owner: type) -> Iterator[tuple[str, str | None]]:
    """The fields, properties and methods that tclearn's own classes define, with docstrings."""
    for each in reversed(owner.__mro__):
        if not each.__module__.startswith("tclearn"):
            continue
        yield from _fields(each)
        for name, member in vars(each).items():
            if name.startswith("_") or name in HOOKS:
                continue
            if isinstance(member, property | cached_property):
                yield name, member.__doc__
            elif inspect.isfunction(member):
                yield f"{name}{_parameters(member)}", member.__doc__


def _fields(owner: type) -> Iterator[tuple[str, str]]:
    """The assignments with a string under them, in the class or in its `__init__`."""
    (definition,) = ast.parse(inspect.getsource(owner)).body
    starts = [each for each in definition.body if getattr(each, "name", "") == "__init__"]
    for body in (definition.body, *(each.body for each in starts)):
        for pair in pairwise(body):
            match pair:
                case (
                    ast.AnnAssign(target=target) | ast.Assign(targets=[target]),
                    ast.Expr(value=ast.Constant(value=str(text))),
                ) if not (name := ast.unparse(target).removeprefix("self.")).startswith("_"):
                    yield name, text


def _parameters(value: Any) -> str:
    """A signature without types, long defaults, and the fields that fill themselves."""
    shown = [
        each.replace(
            annotation=each.empty,
            default=each.default
            if each.default is each.empty or len(repr(each.default)) <= DEFAULT_SIZE_MAX
            else ...,
        )
        for each in inspect.signature(value).parameters.values()
        if each.name != "self" and repr(each.default) != "<factory>"
    ]
    return str(inspect.Signature(shown)).replace("Ellipsis", "…")


def _summary(doc: str | None) -> str:
    return " ".join((doc or "").partition("\n\n")[0].split()).replace("``", "`")
