"""Generates the Python reference from the signatures and docstrings in the source."""

import ast
import inspect
import re
from collections.abc import Iterator
from importlib import import_module
from itertools import pairwise
from pkgutil import resolve_name
from textwrap import dedent
from typing import Any, NamedTuple

RESULTS = {
    "RunResult": "tclearn.simulation.runs.reading.results",
    "PreprocessingModel": "tclearn.datasets.prediction.pipeline",
    "StudyResults": "tclearn.studies.results",
    "FaultTolerance": "tclearn.studies.threshold.result",
    "Tolerance": "tclearn.studies.threshold.result",
    "AuditReport": "tclearn.ledger.audit",
    "Finding": "tclearn.ledger.audit",
    "Replay": "tclearn.analysis.replay.replay_run",
    "SharedCopy": "tclearn.simulation.runs.reading.sharing",
    "PackedRun": "tclearn.simulation.runs.reading.packing",
    "Comparison": "tclearn.analysis.replay.comparison",
    "QuorumAnalysis": "tclearn.analysis.quorums.report",
    "DataDictionary": "tclearn.reports.data.dictionary",
}
"""The types that the functions of `tclearn` return, with their modules."""
PLUGINS = {
    "tclearn.protocols": "Import these names to write a [custom protocol](protocols.md).",
    "tclearn.adversaries": "Import these names to write a [custom adversary](protocols.md).",
}
"""The modules that custom code imports, each with the introduction to its section."""
IMPORTED = {
    "tclearn.crypto.encoding": ("encode", "decode"),
    "tclearn.crypto.norm_proof": ("parameters", "commit", "Context", "prove", "verify"),
    "tclearn.fl.planning.dosing": ("DosePlanning",),
    "tclearn.reports.run_charts": ("learning_charts",),
    "tclearn.reports.drawing": ("svg",),
}
"""What the manual, the notebooks and the examples import from other modules."""
HOOKS = ("parts", "forward", "with_note")
"""Methods that tclearn or torch calls, and a user does not."""
LINE_WIDTH_MAX = 88
"""A longer signature is written with one parameter on each line."""

INTRODUCTION = """\
# Python reference

This page describes the names that `tclearn` exports or the manual imports. \
For an introduction, read [Use Python](../python.md). \
`make docs` generates the page from the docstrings.

G is the shared validation set, L is a hospital's local validation set, and T is the test set. \
The examples assume `import tclearn`, and `tclearn.__version__` holds the installed version.

In the signatures, `DataFrame` is pandas' class, and `Settings` is a mapping from keys to values \
or a sequence of `KEY=VALUE` strings."""

RESULTS_INTRODUCTION = """\
The functions above return these objects, directly or as attributes of others. \
You do not need to import or construct them."""

OTHERS_INTRODUCTION = """\
These names are public because the manual, the notebooks or the examples import them."""


class Member(NamedTuple):
    """A public attribute, property or method of a class."""

    name: str
    declaration: str
    """The name with its type, or the signature of a method."""
    doc: str


def page() -> str:
    """Return the page in Markdown."""
    exports = _list_exports("tclearn")
    blocks = [INTRODUCTION, "## Functions"]
    for name, value in exports.items():
        if inspect.isfunction(value):
            blocks += _describe(f"tclearn.{name}", value)
    blocks += ["## Results", RESULTS_INTRODUCTION]
    for name, module in RESULTS.items():
        blocks += _describe(name, resolve_name(f"{module}:{name}"))
    blocks += ["## Errors", "Catch `tclearn.Error` to handle all of them."]
    for name, value in exports.items():
        if inspect.isclass(value):
            blocks += _describe(f"tclearn.{name}", value)
    for module, introduction in PLUGINS.items():
        blocks += [f"## {module}", introduction]
        for name, value in _list_exports(module).items():
            blocks += _describe(name, value)
    blocks += ["## Other modules", OTHERS_INTRODUCTION]
    for module, names in IMPORTED.items():
        for name in names:
            blocks += _describe(f"{module}.{name}", resolve_name(f"{module}:{name}"))
    return "\n\n".join(filter(None, blocks)) + "\n"


def _list_exports(module: str) -> dict[str, Any]:
    """Return a module's exports: first its functions in the order of the source, then the rest."""
    exports = {name: resolve_name(f"{module}:{name}") for name in import_module(module).__all__}
    functions = [name for name, value in exports.items() if inspect.isfunction(value)]
    functions.sort(key=lambda name: exports[name].__code__.co_firstlineno)
    return {name: exports[name] for name in functions} | exports


def _describe(name: str, value: Any) -> Iterator[str]:
    """Yield the Markdown blocks of a function or a class."""
    yield f"### {name}"
    if inspect.isfunction(value):
        definition = _parse(value)
        yield _code_block("python", _format_signature(definition, LINE_WIDTH_MAX))
        if (result := _format_type(definition.returns)) in RESULTS:
            yield f"Returns [`{result}`](#{result.lower()})."
    elif name not in RESULTS:
        yield _code_block("python", _format_constructor(value))
    yield from _format_docstring(inspect.getdoc(value) or "")
    if inspect.isclass(value) and not issubclass(value, Exception):
        yield "**Attributes**"
        yield "\n".join(map(_format_member, _list_members(value)))


def _format_docstring(doc: str) -> Iterator[str]:
    """Convert a docstring in Google's style to Markdown blocks."""
    prose, *sections = re.split(r"^(\w+):\n(?=    )", doc, flags=re.MULTILINE)
    for paragraph in prose.strip().split("\n\n"):
        is_code = paragraph.startswith(("    ", ">>>"))
        yield _code_block("python", dedent(paragraph)) if is_code else _join_lines(paragraph)
    for title, indented in zip(sections[::2], sections[1::2], strict=True):
        body = dedent(indented).strip()
        if title == "Examples":
            yield from ("**Example**", _code_block("pycon", body))
        elif title in ("Args", "Raises"):
            yield "**Arguments**" if title == "Args" else "**Raises**"
            items = (item.partition(": ") for item in re.split(r"\n(?=\S)", body))
            yield "\n".join(f"- `{name}`: {_join_lines(text)}" for name, _, text in items)
        else:
            yield f"**{title}** {_join_lines(body)}"


def _format_member(member: Member) -> str:
    """Return a member as a list item, with its docstring's prose and without its sections."""
    prose = _join_lines(re.split(r"^\w+:\n    ", member.doc, flags=re.MULTILINE)[0])
    return f"- `{member.declaration}`" + (f": {prose}" if prose else "")


def _list_members(owner: type) -> list[Member]:
    """Return the public members of a class that are documented or passed to its constructor."""
    members = {}
    for base in reversed(owner.__mro__):
        if base.__module__.startswith("tclearn"):
            members |= {member.name: member for member in _read_members(_parse(base).body)}
    parameters = inspect.signature(owner).parameters.values()
    given = {each.name for each in parameters if not _initialises_itself(each)}
    public = (each for name, each in members.items() if name[0] != "_" and name not in HOOKS)
    return [each for each in public if each.doc or each.name in given]


def _initialises_itself(parameter: inspect.Parameter) -> bool:
    """Whether a parameter is a dataclass field with a default factory."""
    return repr(parameter.default) == "<factory>"


def _read_members(body: list[ast.stmt], prefix: str = "") -> Iterator[Member]:
    """Yield the members that a class body defines, or with the prefix `self.`, its `__init__`."""
    for statement, following in pairwise([*body, None]):
        match following:
            case ast.Expr(value=ast.Constant(value=str(text))):
                doc = inspect.cleandoc(text)
            case _:
                doc = ""
        match statement:
            case ast.AnnAssign(target=target) | ast.Assign(targets=[target]):
                name = ast.unparse(target).removeprefix(prefix)
                kind = _format_type(getattr(statement, "annotation", None))
                if ast.unparse(target).startswith(prefix) and (doc or kind):
                    yield Member(name, f"{name}: {kind}" if kind else name, doc)
            case ast.FunctionDef(name="__init__"):
                yield from _read_members(statement.body, "self.")
            case ast.FunctionDef(name=name) if not prefix:
                is_property = any("property" in ast.unparse(d) for d in statement.decorator_list)
                as_property = f"{name}: {_format_type(statement.returns)}"
                declaration = as_property if is_property else _format_signature(statement)
                yield Member(name, declaration, ast.get_docstring(statement) or "")


def _format_signature(function: ast.FunctionDef, width_max: int | None = None) -> str:
    """Return a signature with its types as the source spells them, and without `self`."""
    args = function.args
    missing = [None] * (len(args.args) - len(args.defaults))
    parameters = [*map(_format_parameter, args.args, [*missing, *args.defaults], strict=True)]
    if args.vararg or args.kwonlyargs:
        parameters.append("*" + (_format_parameter(args.vararg, None) if args.vararg else ""))
    parameters += map(_format_parameter, args.kwonlyargs, args.kw_defaults, strict=True)
    parameters = [each for each in parameters if each != "self"]
    result = _format_type(function.returns)
    line = f"{function.name}({', '.join(parameters)}) -> {result}"
    if width_max is None or len(line) <= width_max:
        return line
    lines = "".join(f"    {each},\n" for each in parameters)
    return f"{function.name}(\n{lines}) -> {result}"


def _format_parameter(parameter: ast.arg, default: ast.expr | None) -> str:
    kind = f": {_format_type(parameter.annotation)}" if parameter.annotation else ""
    return parameter.arg + kind + (f" = {ast.unparse(default)}" if default else "")


def _format_type(annotation: ast.expr | None) -> str:
    """Return an annotation without its quotes, and without the prefixes of lazy imports."""
    match annotation:
        case None:
            return ""
        case ast.Constant(value=str(text)):
            return re.sub(r"\b(lazy|pd)\.", "", text)
        case _:
            return re.sub(r"\b(lazy|pd)\.", "", ast.unparse(annotation))


def _format_constructor(owner: type) -> str:
    """Return an error's nearest public base, or the call that constructs another class."""
    if issubclass(owner, Exception):
        public = ("Exception", *import_module("tclearn").__all__)
        base = next(each.__name__ for each in owner.__mro__[1:] if each.__name__ in public)
        return f"class {owner.__name__}({base})"
    parameters = [
        each.replace(annotation=each.empty)
        for each in inspect.signature(owner).parameters.values()
        if not _initialises_itself(each)
    ]
    return f"{owner.__name__}{inspect.Signature(parameters)}"


def _parse(value: Any) -> Any:
    """Return the syntax tree of the definition of a function or a class."""
    (definition,) = ast.parse(inspect.getsource(value)).body
    return definition


def _code_block(language: str, code: str) -> str:
    return f"```{language}\n{code}\n```"


def _join_lines(text: str) -> str:
    return " ".join(text.split()).replace("``", "`")
