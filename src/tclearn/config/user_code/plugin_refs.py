"""References to a user's file instead of a built-in name: ``mine.py`` or ``mine.py:Name``."""

import re
from collections.abc import Iterable
from typing import Annotated, Any, Final, NamedTuple

from pydantic import AfterValidator, WithJsonSchema

from ..errors import sanitise_input
from ..parsing.hints import explain, suggestion
from ..schema.fields import PATH_MAX, refusal

SUFFIX: Final = ".py"
"""The suffix of a user's Python file."""

_REFERENCE: Final = re.compile(r"(?P<file>.*\.py)(?::(?P<name>[^:/]*))?", re.DOTALL)


class PluginReference(NamedTuple):
    """A user's file, and a name in it."""

    file: str
    name: str
    """The class or function; empty for the conventional name."""

    def __str__(self) -> str:
        """The reference as a scenario writes it."""
        return f"{self.file}:{self.name}" if self.name else self.file


def parse_reference(text: str) -> PluginReference | None:
    """Parse a name as a reference to a user's file; None if it is not one."""
    match = _REFERENCE.fullmatch(text)
    return None if match is None else PluginReference(match["file"], match["name"] or "")


def is_plugin(name: str) -> bool:
    """Whether a name refers to a user's file rather than to a built-in."""
    return parse_reference(name) is not None


def file_part(value: str) -> tuple[str, str]:
    """Split a value into the path of a file and the ``:Name`` after it."""
    plugin_ref = parse_reference(value)
    return (value, "") if plugin_ref is None else (plugin_ref.file, value[len(plugin_ref.file) :])


def reference_validator(text: str) -> str:
    """A validator for references to a user's file."""
    _, colon, name = text.rpartition(":") if not text.endswith(SUFFIX) else (text, "", "")
    if colon and not name.isidentifier():
        expected = "expected the name of a class or function after the colon, as in mine.py:Name"
        raise refusal(f"{expected}, found '{sanitise_input(text)}'")
    if not is_plugin(text) or len(text) > PATH_MAX or not text.isprintable():
        raise refusal(
            f"expected the path of a Python file ({SUFFIX}), found '{sanitise_input(text)}'"
        )
    return text


def or_plugin(built_in: Iterable[str], what: str) -> Any:
    """The type of a field that takes a built-in name or a user's file."""
    names = tuple(built_in)

    def check(value: str) -> str:
        if value in names:
            return value
        if is_plugin(value):
            return reference_validator(value)
        explanation = explain(what.split()[-1], value)
        advice = f"; {explanation}" if explanation else suggestion(value, names)
        expected = f"expected one of {', '.join(names)}, or a Python file with {what} of your own"
        raise refusal(f"{expected}, found '{sanitise_input(value)}'{advice}")

    schema = {"anyOf": [{"enum": list(names)}, {"type": "string", "pattern": r"\.py(:\w+)?$"}]}
    return Annotated[str, AfterValidator(check), WithJsonSchema(schema)]
