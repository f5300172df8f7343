"""Structured errors in a scenario or study, each with its YAML path and source location."""

from dataclasses import dataclass
from typing import TypeAlias

Path: TypeAlias = tuple[str | int, ...]
"""The keys and indices that lead to a value of a scenario file."""

Problem: TypeAlias = tuple[Path, str]
"""A cross-field error: its YAML path and a message."""


@dataclass(frozen=True, slots=True)
class Place:
    """Where a value was written."""

    source: str
    """The name of a file, or an override as it was typed."""
    line: int = 0
    """The line number, from 1; 0 if the value has none."""
    is_override: bool = False
    """Whether the command line gave the value; its paths then start at the working directory."""
    setting: str = ""
    """The dotted key of a study, such as `sweep.rounds.0`, that put the value into a scenario."""

    def __str__(self) -> str:
        position = f"{self.source}:{self.line}" if self.line else self.source
        return f"{position}: {self.setting}" if self.setting else position


@dataclass(frozen=True, slots=True)
class Mistake:
    """One error of a file."""

    path: Path
    """The keys and indices that lead to the value; empty if the mistake is in no single value."""
    sentence: str
    """The error message: what was expected and found, and what to write instead."""
    is_relation: bool = True
    """Whether the error is a cross-field one, which also depends on other values."""
    place: Place | None = None
    """Where the value was written; None until `Document.locate` has filled it in."""
