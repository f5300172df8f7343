"""Reads YAML text into values with their line numbers, and writes values back as YAML.

YAML 1.2 with its core types only: text, whole and decimal numbers, true and false. Null, tags,
anchors, aliases and duplicate keys are refused, so that a file means what it shows. The output
means the same in YAML 1.1, which many programs read: there, `no` without quotes is false.
"""

import pathlib
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from io import StringIO
from typing import Any, Final, TypeAlias

from ruamel.yaml import YAML
from ruamel.yaml.error import MarkedYAMLError, YAMLError
from ruamel.yaml.events import (
    CollectionStartEvent,
    DocumentStartEvent,
    Event,
    MappingEndEvent,
    MappingStartEvent,
    NodeEvent,
    ScalarEvent,
    SequenceEndEvent,
    SequenceStartEvent,
)
from ruamel.yaml.nodes import ScalarNode, SequenceNode
from ruamel.yaml.reader import Reader, ReaderError
from ruamel.yaml.representer import SafeRepresenter
from ruamel.yaml.resolver import VersionedResolver

from tclearn.text import normalise_text

from ..errors import ScenarioError, sanitise_input
from ..inputs.input_files import read_file
from ..mistakes import Path
from ..schema.removal import is_removable

DOCUMENT_SIZE_MAX: Final = 4 * 2**20
"""The largest YAML file, in bytes."""

DEPTH_MAX: Final = 32
"""The deepest nesting of mappings and lists."""

VALUES_MAX: Final = 100_000
"""The most values in a file, some seconds of reading."""

NUMBER_MAX: Final = 40
"""The most characters in a number; what is longer is text."""

_YAML_TAG: Final = "tag:yaml.org,2002:"
_TEXT_TAG: Final = f"{_YAML_TAG}str"
_YAML_1_1: Final = VersionedResolver(version=(1, 1))

# YAML 1.2.2, section 10.3.2, without null, octal, hexadecimal, infinity and NaN.
_INTEGER = re.compile(r"[-+]?[0-9]+", re.ASCII)
_FLOAT = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?", re.ASCII)
_CODES: Final = re.compile(
    r"(withdraw(\.\d+)?\.patients|label\.(positive|negative)"
    r"|\b(faults?|reported)(\.\d+)*\.(missed|called))(\.\d+)?$"
)
_NAMES: Final = re.compile(r"\bdata\.(merge|test|global|event|censored|findings|missing)\b")
"""The keys whose values name sites or other cells of a table."""
_NULLS: Final = frozenset({"", "~", "null", "Null", "NULL"})
_BOOLEANS: Final = {
    text: truth
    for word, truth in (("true", True), ("false", False))
    for text in (word, word.capitalize(), word.upper())
}

# Helpful messages for errors of ruamel.yaml, by the beginning of its message.
_ADVICE: Final[Mapping[str, str]] = {
    "found character '\\t'": "found a tab; indent with spaces",
    "mapping values are not allowed": (
        "found ':' where no key is allowed; check the indentation, "
        "and put text that contains ': ' in quotes"
    ),
    "expected <block end>": "the indentation does not match the lines above",
}

_COMMON_TYPOS: Final[Mapping[str, str]] = {
    r"^[ -]*(\w+:)?\u00a0": "found a no-break space; replace it with a plain space",
    r"^```": "found a Markdown code fence; remove it",
    r"^\s*\w+ *= *\S": "expected 'key: value', found '='",
    r"decimal: *,": 'put the comma in quotes: decimal: ","',
    r"\bhospitals?: *[\w-]+ *, *[\w-]+ *[,}]": "several hospitals are a list, such as [6, 7]",
    r"\{.*: \d+,\d": "between braces a comma separates entries; write a decimal point",
}
_LINE_SEARCHED_MAX: Final = 500

Tree: TypeAlias = "str | int | float | bool | list[Tree] | dict[str, Tree]"
"""The value of a YAML text."""


def advise_on_null(key: str, otherwise: str) -> str:
    """Explain what to write instead of `null`, by which people mean to turn a feature off."""
    return "write 'none' to turn it off, or give a value" if is_removable(key) else otherwise


def dotted(path: Path) -> str:
    """Write a path as it is written on the command line: ``faults.0.factor``."""
    return ".".join(sanitise_input(str(step)) for step in path)


def as_yaml(tree: Mapping[str, Any], *, width: int = 2**22, compact: bool = False) -> str:
    """Write a tree as a file, its keys in order.

    Args:
        width: The line width.
        compact: Write collections of scalars on one line.
    """
    yaml = YAML(typ="safe", pure=True)
    yaml.Representer = _Representer
    yaml.default_flow_style = None if compact else False
    yaml.sort_base_mapping_type_on_output = False  # type: ignore[assignment]  # declared None
    yaml.width = width
    text = StringIO()
    yaml.dump(tree, text)
    return text.getvalue()


def as_yaml_text(text: str) -> str:
    """Write a text as the value of a setting, in quotes if YAML would read it otherwise."""
    return as_yaml({"value": text}).removeprefix("value: ").removesuffix("\n")


class _Representer(SafeRepresenter):
    """Writes values so that YAML 1.1 and 1.2 read them identically."""

    def ignore_aliases(self, data: object) -> bool:
        """Write a shared value out each time, because our files may have no aliases."""
        return True

    def represent_str(self, data: str) -> ScalarNode:
        """Quote what version 1.1 would read as another type; ruamel handles 1.2."""
        tag = _YAML_1_1.resolve(ScalarNode, data, (True, False))
        return self.represent_scalar(_TEXT_TAG, data, style=None if tag == _TEXT_TAG else "'")

    def represent_list(self, data: list[Any]) -> SequenceNode:
        """Keep a compact list of texts on one line; ruamel breaks it up if one is quoted."""
        node = super().represent_list(data)
        if self.default_flow_style is None and all(isinstance(entry, str) for entry in data):
            node.flow_style = True
        return node

    def represent_float(self, data: float) -> ScalarNode:
        """Write `1.0e-05`: without the point, it is text in version 1.1."""
        text = repr(data)
        mantissa, e, exponent = text.partition("e")
        point = "" if "." in mantissa or not e else ".0"
        return self.represent_scalar(f"{_YAML_TAG}float", mantissa + point + e + exponent)


_Representer.add_representer(str, _Representer.represent_str)
_Representer.add_representer(list, _Representer.represent_list)
_Representer.add_representer(float, _Representer.represent_float)


def read_yaml_text(file: pathlib.Path, name: str) -> str:
    """Return the text of a YAML file; raises like `read_file`."""
    return read_file(file, name, DOCUMENT_SIZE_MAX, _decode)


def _decode(data: bytes) -> str:
    """Decode as the parser does: UTF-8, or UTF-16 with a byte-order mark."""
    reader = Reader(None)
    with suppress(ReaderError):  # `read_file` and `read_yaml` report the same with its line
        reader.stream = data
    return data.decode(str(reader.encoding)).removeprefix("\ufeff")


def read_yaml(
    text: str, place: Callable[[int], str], lines: dict[Path, int], root: Path = ()
) -> "Tree | None":
    """Return the value of a YAML text, or None if it is empty.

    Args:
        place: Formats a line number for a message.
        lines: Receives the line of each key and list entry, from 1.
        root: The place of the text in a scenario, if it is the value of a setting.

    Raises:
        ScenarioError: The text is not YAML, or uses unsupported features.
    """
    return _Reader(text, place, lines, root).read()


class _Reader:
    """Builds values from the events of a YAML text and notes their lines."""

    def __init__(
        self, text: str, place: Callable[[int], str], lines: dict[Path, int], root: Path
    ) -> None:
        self._root = root
        self._text = text
        self._place = place
        self._lines = lines
        self._events: Iterator[Event] = iter(())
        self._count = 0

    def read(self) -> "Tree | None":
        """Return the value of the text, or None if it is empty."""
        try:
            self._events = self._parse()
            return self._read_stream()
        except MarkedYAMLError as error:
            line = _line_of(error)
            raise self._find_typo(line) or self._error(line, _describe_error(error)) from None
        except ReaderError as error:
            line = self._text.count("\n", 0, error.position) + 1
            code_point = f"U+{error.character:04X}"
            raise self._error(line, f"expected printable text, found {code_point}") from None
        except YAMLError as error:
            raise self._error(1, f"not YAML: {str(error).splitlines()[0]}") from None

    def _parse(self) -> Iterator[Event]:
        """Yield the parser's events, and reword two errors that ruamel.yaml does not wrap."""
        line = 1
        try:
            for event in YAML(typ="safe", pure=True).parse(self._text):
                line = _line(event)
                yield event
        except AssertionError:
            raise self._error(line, "expected YAML 1.2; remove the line with %YAML") from None
        except ValueError, OverflowError:
            problem = "an escape with \\U names no character; put the text in single quotes"
            raise self._error(line, problem) from None

    def _find_typo(self, line: int) -> ScenarioError | None:
        """Look for a known cause of a syntax error, in its line and the one before."""
        lines = list(enumerate(self._text.split("\n"), 1))[max(0, line - 2) : line]
        for number, text in reversed(lines):
            for pattern, advice in _COMMON_TYPOS.items():
                if re.search(pattern, text.partition("#")[0][:_LINE_SEARCHED_MAX]):
                    return self._error(number, advice)
        return None

    def _read_stream(self) -> "Tree | None":
        tree: Tree | None = None
        document_count = 0
        for event in self._events:
            if isinstance(event, DocumentStartEvent):
                document_count += 1
                if document_count > 1:
                    raise self._error(_line(event), "expected one document, found another")
                first = next(self._events)
                self._lines[()] = _line(first)
                if not _is_null(first):
                    tree = self._value(first, ())
        return tree

    def _value(self, event: Event, path: Path) -> Tree:
        self._refuse_references(event)
        self._count += 1
        if self._count > VALUES_MAX:
            few = f"expected at most {VALUES_MAX} values, found more"
            raise self._error(_line(event), f"{few}; put links and delays in files")
        if len(path) > DEPTH_MAX:
            raise self._error(_line(event), f"expected at most {DEPTH_MAX} levels, found more")
        if isinstance(event, MappingStartEvent):
            return self._mapping(path)
        if isinstance(event, SequenceStartEvent):
            return self._sequence(path)
        if not isinstance(event, ScalarEvent) or _is_null(event):
            advice = advise_on_null(dotted(path), "give one or remove the key")
            where = f"{dotted(path)}: no value; {advice}"
            line = self._lines.get(path, _line(event))
            raise self._find_typo(line) or self._error(line, where)
        is_text = event.style or _is_code((*self._root, *path), event.value)
        return str(event.value) if is_text else _parse_plain(event.value)

    def _sequence(self, path: Path) -> list[Tree]:
        entries: list[Tree] = []
        for event in self._events:
            if isinstance(event, SequenceEndEvent):
                break
            entry_path = (*path, len(entries))
            self._lines[entry_path] = _line(event)
            entries.append(self._value(event, entry_path))
        return entries

    def _mapping(self, path: Path) -> dict[str, Tree]:
        entries: dict[str, Tree] = {}
        for event in self._events:
            if isinstance(event, MappingEndEvent):
                break
            self._refuse_references(event)
            if not isinstance(event, ScalarEvent):
                raise self._error(_line(event), "expected text as a key")
            key = normalise_text(event.value)
            entry_path = (*path, key)
            if key in entries:
                first = self._lines[entry_path]
                message = f"{dotted(entry_path)}: duplicate of the key in line {first}; remove one"
                raise self._error(_line(event), message)
            self._lines[entry_path] = _line(event)
            entries[key] = self._value(next(self._events), entry_path)
        return entries

    def _refuse_references(self, event: Event) -> None:
        if isinstance(event, NodeEvent) and event.anchor is not None:
            raise self._error(
                _line(event), "anchors and aliases are not supported; write the value out"
            )
        if isinstance(event, (ScalarEvent, CollectionStartEvent)) and event.tag is not None:
            tag = str(event.tag).replace(_YAML_TAG, "!!")
            raise self._error(_line(event), f"tags are not supported; remove '{tag}'")

    def _error(self, line: int, message: str) -> ScenarioError:
        return ScenarioError(f"{self._place(line)}: {message}")


def _line(event: Event) -> int:
    return int(event.start_mark.line) + 1


def _line_of(error: MarkedYAMLError) -> int:
    mark = error.problem_mark or error.context_mark
    return 1 if mark is None else int(mark.line) + 1


def _describe_error(error: MarkedYAMLError) -> str:
    problem = str(error.problem or error.context)
    for beginning, advice in _ADVICE.items():
        if problem.startswith(beginning):
            return advice
    return f"not YAML: {problem}"


def _is_null(event: Event) -> bool:
    return isinstance(event, ScalarEvent) and not event.style and event.value in _NULLS


def _is_code(path: Path, text: str) -> bool:
    """Whether an unquoted value must stay text, because it is an id, a class or a site.

    Values such as `007` and `1.10` then keep their zeros.
    """
    key = ".".join(map(str, path))
    if _NAMES.search(key) and _FLOAT.fullmatch(text):
        return str(_parse_plain(text)) != text
    return bool(_CODES.search(key))


def _parse_plain(text: str) -> Tree:
    """Convert an unquoted scalar to its value."""
    if text in _BOOLEANS:
        return _BOOLEANS[text]
    if len(text) <= NUMBER_MAX:
        if _INTEGER.fullmatch(text):
            return int(text)
        if _FLOAT.fullmatch(text):
            return float(text)
    return text
