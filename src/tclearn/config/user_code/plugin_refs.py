"""References to a user's file instead of a built-in name: ``mine.py`` or ``mine.py:Name``."""

import re
from typing import Final, NamedTuple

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
