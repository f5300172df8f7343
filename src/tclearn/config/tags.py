"""Selects hospitals by tag (`country=france`) or by position (`last`, `last-1`).

Selectors are replaced by names before the scenario is checked.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from typing import Any, Final

from pydantic_core import PydanticCustomError

from .checks import Path as YamlPath
from .checks import suggest_known
from .document import Document, at, matches, remap_lines
from .errors import ScenarioError, sanitise_input
from .scenario import expand_hospital_count
from .yaml_loader import Tree, dotted

_SIGN: Final = "="
"""The separator between a tag and its value; no hospital's name contains it."""

_SETS: Final[YamlPath] = ("protocol", "quorum_sets")


_POSITION: Final = re.compile(r"last(?:-([1-9][0-9]{0,2}))?(/twin)?")

_SECTIONS: Final[tuple[YamlPath, ...]] = (
    ("faults",),
    ("notices",),
    ("review", "conflicts"),
    ("recall", "trust"),
)
"""The sections in which selectors may appear."""

_ONE: Final = frozenset({"hospital", "victim"})
"""The keys that name one hospital. Several hospitals appear in a list, or as keys."""


def expand_tags(document: Document) -> None:
    """Replace tags with the names of hospitals, in faults and in quorum sets.

    A fault of one hospital is repeated for each hospital with the tag.

    Raises:
        ScenarioError: No hospital has such a tag.
    """
    by_tag = _group_by_tag(document.tree.get("tags"))
    tagged = _Tagged(document, by_tag)
    protocol, faults = document.tree.get("protocol"), document.tree.get("faults")
    if isinstance(protocol, dict) and "quorum_sets" in protocol:
        protocol["quorum_sets"] = tagged.inlined(protocol["quorum_sets"], _SETS)
    if isinstance(faults, list):
        document.tree["faults"] = _repeat_faults(document, tagged, faults)


def _group_by_tag(tags: Any) -> dict[str, list[str]]:
    """The hospitals of each ``tag=value``; malformed tags are reported later."""
    return {
        f"{tag}{_SIGN}{value}": [each for each in names if isinstance(each, str)]
        for tag, values in (tags.items() if isinstance(tags, dict) else ())
        for value, names in (values.items() if isinstance(values, dict) else ())
        if isinstance(names, list)
    }


class _Tagged:
    """Replaces tags with names."""

    def __init__(self, document: Document, by_tag: Mapping[str, Sequence[str]]) -> None:
        self._document = document
        self._by_tag = by_tag

    def names(self, value: Any, path: YamlPath) -> Sequence[str] | None:
        """The hospitals that a tag selects; None if the text is not a tag."""
        if not isinstance(value, str) or _SIGN not in value:
            return None
        if value in self._by_tag:
            return self._by_tag[value]
        advice = (
            suggest_known(value, self._by_tag) if self._by_tag else "the scenario has no 'tags'"
        )
        place = f"{self._document.place(path)}: {dotted(path)}"
        raise ScenarioError(f"{place}: no hospital has the tag '{sanitise_input(value)}'; {advice}")

    def inlined(self, value: Tree, path: YamlPath) -> Tree:
        """The same tree with names for tags in all its lists."""
        if isinstance(value, dict):
            return {key: self.inlined(each, (*path, key)) for key, each in value.items()}
        if not isinstance(value, list):
            return value
        entries: list[Any] = []
        for index, each in enumerate(value):
            names = self.names(each, (*path, index))
            entries += [self.inlined(each, (*path, index))] if names is None else names
        return entries


def _repeat_faults(document: Document, tagged: _Tagged, faults: list[Any]) -> list[Any]:
    """Repeat each fault for each of its hospitals, keeping the line numbers."""
    expanded: list[Any] = []
    origins: list[int] = []
    for index, fault in enumerate(faults):
        for each in _expand_fault(tagged, tagged.inlined(fault, ("faults", index)), index):
            expanded.append(each)
            origins.append(index)
    if len(expanded) != len(faults):
        remap_lines(document, "faults", origins)
    return expanded


def _expand_fault(tagged: _Tagged, fault: Tree, index: int) -> Iterator[Tree]:
    alone = fault.get("hospital") if isinstance(fault, dict) else None
    names = tagged.names(alone, ("faults", index, "hospital"))
    if names is None or not isinstance(fault, dict):
        yield fault
        return
    for name in names:
        yield {**deepcopy(fault), "hospital": name}


def expand_positions(document: Document) -> None:
    """Replace positions with the names of hospitals."""
    names = read_hospitals(document.tree.get("hospitals"))
    if any(_POSITION.fullmatch(name) for name in names):
        return  # it is the name of a hospital
    of_file = read_hospitals(document.replaced.get("hospitals", []))
    positions = _Positions((names, of_file))
    for pattern in _SECTIONS:
        for *above, key in matches(document.tree, pattern):
            section = at(document.tree, tuple(above))
            section[key] = positions.inlined(section[key])


def read_hospitals(value: "Tree | None") -> Sequence[str]:
    """The hospitals of a file; empty if the value is invalid."""
    try:
        names = expand_hospital_count(5 if value is None else value)
    except PydanticCustomError:
        return ()
    return [each for each in names if isinstance(each, str)] if isinstance(names, Sequence) else ()


class _Positions:
    """Replaces positions with names."""

    def __init__(self, hospitals: Sequence[Sequence[str]]) -> None:
        self._hospitals = hospitals
        """The hospitals of the run, and those of the file if an override changed them; a removed
        hospital keeps its name from the file.
        """

    def inlined(self, value: Tree) -> Tree:
        """The same tree with names for positions."""
        if isinstance(value, list):
            return [
                self._name(each) if isinstance(each, str) else self.inlined(each) for each in value
            ]
        if isinstance(value, dict):
            return {
                self._name(key): self._name(each)
                if key in _ONE and isinstance(each, str)
                else self.inlined(each)
                for key, each in value.items()
            }
        return value

    def _name(self, text: str) -> str:
        match = _POSITION.fullmatch(text)
        if match is None:
            return text
        place = int(match[1] or 0) + 1
        for names in self._hospitals:
            if place <= len(names):
                return names[-place] + (match[2] or "")
        return text
