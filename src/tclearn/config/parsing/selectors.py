"""Selects hospitals by number (`3`), from the end (`last`, `last-1`) or by tag (`country=france`).

Selectors are replaced by names before the scenario is checked, so a stored scenario and its digest
do not depend on how the hospitals were written. What selects nobody is left for that check.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from copy import deepcopy
from typing import Any, Final

from pydantic_core import PydanticCustomError

from ..constraints.checks import DEPTH_MAX
from ..errors import DataMismatchError, sanitise_input
from ..mistakes import Path as YamlPath
from ..names.hints import suggest_known
from ..names.site_names import hospital_name
from ..scenario import FAULTS_MAX, expand_hospital_count
from ..schema.fields import NAME_PATTERN
from ..schema.quorum_sets import DEFAULT
from .document import Document, at, find, matches, remap_entries
from .yaml_loader import Tree

_SIGN: Final = "="
"""The separator between a tag and its value; no hospital's name contains it."""

_NUMBER: Final = re.compile(r"[1-9][0-9]{0,3}")
_FROM_END: Final = re.compile(r"last(?:-([1-9][0-9]{0,2}))?")
_WHOLE_SITE: Final = re.compile(r"^(site-[0-9]+)-0\b")
"""The site `1.0` is the hospital `site-1`, which older scenarios with a merge call `site-1-0`."""

_QUORUM_SETS: Final = ("protocol.quorum_sets", "notices.*.quorum_sets")

_SINGLE: Final = (
    "faults.*.hospital",
    "faults.*.victim",
    "network.graph.*.0",
    "network.graph.*.1",
    "network.links.*.0",
    "network.links.*.1",
    "notices.*.hospital",
    "protection.holder",
    "protocol.authority",
    "tags.*.*.*",
    "withdraw.*.hospital",
)
"""The keys that name one hospital."""

_LISTS: Final = (
    "faults.*.groups.*",
    "faults.*.hospital",
    "faults.*.hospitals",
    "faults.*.receivers",
    "faults.*.senders",
    "faults.*.to",
    "faults.*.validators",
    "notices.*.against",
    "recall.reported.*.to",
    "recall.trust",
    "review.conflicts.*",
    *(
        f"{sets}.*{'.inner_sets.*' * depth}.validators"
        for sets in _QUORUM_SETS
        for depth in range(DEPTH_MAX)
    ),
)
"""The lists of hospitals, in which a tag stands for all its hospitals."""

_KEYED: Final = (
    "network.regions.places",
    "network.uplinks",
    "network.downlinks",
    "review.conflicts",
    *_QUORUM_SETS,
)
"""The mappings whose keys are hospitals or tags."""


def imply_hospitals(document: Document) -> None:
    """Set a missing `hospitals` key to the names under `protocol.quorum_sets`.

    This happens only if all are valid names, and none is `default` or selects a numbered hospital.
    """
    owners = find(document.tree, ("protocol", "quorum_sets"))
    if "hospitals" in document.tree or not isinstance(owners, dict) or not owners:
        return
    names = [owner.lower() for owner in owners]
    if DEFAULT in names or not all(re.match(NAME_PATTERN, name) for name in names):
        return
    numbered = read_hospitals(None)
    if not any(select_hospital(name, numbered) in numbered for name in names):
        document.tree["hospitals"] = names


def resolve_selectors(document: Document) -> None:
    """Replace every selector with names. The fault of a tag is repeated for each of its hospitals.

    Raises:
        DataMismatchError: No hospital has such a tag, or two keys of a mapping name one hospital.
    """
    hospitals = read_hospitals(document.tree.get("hospitals"))
    # A hospital that an override has removed keeps its name from the file, for the warning.
    of_file = read_hospitals(document.replaced.get("hospitals", []))

    def name(selector: Any) -> Any:
        if isinstance(selector, str):
            selector = document.sites.get(selector, selector)
        selected = select_hospital(selector, hospitals)
        former = select_hospital(selected, of_file)
        is_removed = str(former).partition("/")[0] not in hospitals
        return former if is_removed else selected

    _rename_selectors(document, name)
    _resolve_tags(document)


def is_from_end(position: str) -> bool:
    """Whether a selector is `last` or `last-N`."""
    return _FROM_END.fullmatch(position) is not None


def resolve_positions(
    document: Document, hospitals: Sequence[str], stays: Callable[[str, str], bool]
) -> None:
    """Replace some selectors with names, so that they survive a change of hospitals.

    Args:
        stays: Whether to replace a selector, given its text and the name of its hospital.
    """

    def name(selector: Any) -> Any:
        if isinstance(selector, str) and (site := document.sites.get(selector)):
            return site if stays(selector, site) else selector
        position = str(selector).partition("/")[0]
        is_kept = stays(position, select_hospital(position, hospitals))
        return select_hospital(selector, hospitals) if is_kept else selector

    _rename_selectors(document, name)


def find_hospital_key(scenario: Tree, path: YamlPath, key: str, hospitals: Sequence[str]) -> str:
    """Return the key under which the mapping at a path already has the hospital that `key` selects.

    If the mapping has no such entry, or is not keyed by hospitals, this is `key` itself.

    Args:
        hospitals: Empty if they are not yet known. A number or `last` then matches only itself.
    """
    if not _is_keyed(path) or key in (entries := at(scenario, path)):
        return key
    return next((written for written in entries if _are_same(written, key, hospitals)), key)


def find_tag_key(scenario: Tree, path: YamlPath, key: str, hospitals: Sequence[str]) -> str | None:
    """Return the tag in the mapping at `path` whose entry covers the hospital `key`, or None.

    The result is also None if the hospital has an entry for itself.
    """
    entries = at(scenario, path)
    if find_hospital_key(scenario, path, key, hospitals) in entries:
        return None
    for tag, members in _group_by_tag(find(scenario, ("tags",))).items():
        if tag in entries and any(_are_same(member, key, hospitals) for member in members):
            return tag
    return None


def find_keyed_mappings(document: Document) -> Iterator[tuple[YamlPath, dict[str, Tree]]]:
    """Yield each mapping whose keys are hospitals or tags, with its path."""
    return ((path, value) for path, value in _find(document, _KEYED) if isinstance(value, dict))


def _is_keyed(path: YamlPath) -> bool:
    return ".".join("*" if isinstance(step, int) else step for step in path) in _KEYED


def _are_same(selector: str, other: str, hospitals: Sequence[str]) -> bool:
    """Whether two selectors mean the same hospital of a scenario that is not yet checked."""

    def name(text: str) -> Any:
        if hospitals:
            return select_hospital(text, hospitals)
        is_name = _SIGN not in text and not text.lstrip("-").isdigit() and not is_from_end(text)
        return (is_name and hospital_name(text)) or text

    return bool(name(selector) == name(other))


def select_hospital(selector: Any, hospitals: Sequence[str]) -> Any:
    """Return the hospital, or its twin, that a number, `last` or the spelling of a site selects.

    A number that selects none is returned as text, and any other value as it is.
    """
    if isinstance(selector, bool) or not isinstance(selector, int | str):
        return selector
    position, slash, twin = str(selector).partition("/")
    number = 0
    if _NUMBER.fullmatch(position):
        number = int(position)
    elif (match := _FROM_END.fullmatch(position)) and not any(map(_FROM_END.fullmatch, hospitals)):
        number = len(hospitals) - int(match[1] or 0)
    elif _SIGN not in position and not position.lstrip("-").isdigit():
        spellings = (
            (hospital_name(position), slash + twin),
            (hospital_name(str(selector)), ""),
            (_WHOLE_SITE.sub(r"\1", hospital_name(position)), slash + twin),
        )
        return next((name + end for name, end in spellings if name in hospitals), selector)
    return hospitals[number - 1] + slash + twin if 1 <= number <= len(hospitals) else str(selector)


def repeat_shared_faults(document: Document) -> None:
    """Replace each fault that has a list as its `hospital` by one fault for each of them.

    Raises:
        DataMismatchError: Such a list is empty, or names a hospital twice.
    """

    def listed(names: Any, path: YamlPath) -> Sequence[Tree] | None:
        if not isinstance(names, list):
            return None
        if not 1 <= len(names) <= FAULTS_MAX:
            problem = f"expected 1 to {FAULTS_MAX} hospitals, found {len(names)}"
            raise DataMismatchError(path, problem)
        for index, name in enumerate(names):
            if name in names[:index]:
                raise _listed_twice(path, name)
        return names

    _repeat_faults(document, listed)


def read_hospitals(value: "Tree | None") -> Sequence[str]:
    """The hospitals of a file; empty if the value is invalid."""
    try:
        names = expand_hospital_count(5 if value is None else value)
    except PydanticCustomError:
        return ()
    return [name for name in names if isinstance(name, str)] if isinstance(names, Sequence) else ()


def _find(document: Document, patterns: Iterable[str]) -> Iterator[tuple[YamlPath, Any]]:
    """Yield the path and the value of everything that one of the dotted patterns matches."""
    for pattern in patterns:
        steps = tuple(int(step) if step.isdigit() else step for step in pattern.split("."))
        for path in matches(document.tree, steps):
            yield path, at(document.tree, path)


def _rename_selectors(document: Document, name: Callable[[Any], Any]) -> None:
    """Replace each value and key that selects a hospital with what `name` returns for it."""
    for path, selector in _find(document, (*_SINGLE, *(f"{pattern}.*" for pattern in _LISTS))):
        at(document.tree, path[:-1])[path[-1]] = name(selector)
    for path, _ in find_keyed_mappings(document):
        _rename_keys(document, path, name)


def _rename_keys(document: Document, path: YamlPath, name: Callable[[str], str]) -> None:
    renamed: dict[str, Tree] = {}
    for key, value in at(document.tree, path).items():
        if name(key) in renamed:
            raise _listed_twice((*path, key), name(key))
        renamed[name(key)] = value
    at(document.tree, path[:-1])[path[-1]] = renamed


def _listed_twice(path: YamlPath, name: object) -> DataMismatchError:
    return DataMismatchError(path, f"'{sanitise_input(str(name))}' is listed twice")


def _resolve_tags(document: Document) -> None:
    by_tag = _group_by_tag(document.tree.get("tags"))

    def tagged(value: Any, path: YamlPath) -> Sequence[Tree] | None:
        if not isinstance(value, str) or _SIGN not in value:
            return None
        if value not in by_tag:
            advice = suggest_known(value, by_tag) if by_tag else "the scenario has no 'tags'"
            problem = f"no hospital has the tag '{sanitise_input(value)}'"
            raise DataMismatchError(path, f"{problem}; {advice}")
        return by_tag[value]

    for path, entries in _find(document, _LISTS):
        if isinstance(entries, list):
            groups = [
                tagged(entry, (*path, index)) or [entry] for index, entry in enumerate(entries)
            ]
            entries[:] = [name for group in groups for name in group]
    for path, mapping in _find(document, _KEYED):
        if isinstance(mapping, dict):
            _repeat_entries(document, path, tagged)
    _repeat_faults(document, tagged)


def _repeat_entries(
    document: Document, path: YamlPath, tagged: Callable[[Any, YamlPath], Sequence[Tree] | None]
) -> None:
    """Replace each tag key of a mapping by one entry for each hospital with that tag.

    A hospital that has an entry for itself keeps it.
    """
    written = at(document.tree, path)
    entries: dict[str, Tree] = {}
    for key, value in written.items():
        names = tagged(key, (*path, key))
        if names is None:
            entries[key] = value
            continue
        for name in (str(name) for name in names if name not in written):
            if entries.setdefault(name, deepcopy(value)) != value:
                problem = f"'{sanitise_input(name)}' has another of these tags too"
                raise DataMismatchError((*path, key), f"{problem}; give it an entry of its own")
    at(document.tree, path[:-1])[path[-1]] = entries


def _group_by_tag(tags: Any) -> Mapping[str, list[str]]:
    """The hospitals of each ``tag=value``; malformed tags are reported later."""
    return {
        f"{tag}{_SIGN}{value}": [str(name) for name in names if isinstance(name, int | str)]
        for tag, values in (tags.items() if isinstance(tags, dict) else ())
        for value, names in (values.items() if isinstance(values, dict) else ())
        if isinstance(names, list)
    }


def _repeat_faults(
    document: Document, several: Callable[[Any, YamlPath], Sequence[Tree] | None]
) -> None:
    """Repeat each fault for the hospitals that `several` finds in its key `hospital`, if any."""
    faults: Any = document.tree.get("faults")
    if not isinstance(faults, list):
        return
    repeated: list[Tree] = []
    origins: list[int] = []
    for index, fault in enumerate(faults):
        written = fault.get("hospital") if isinstance(fault, dict) else None
        names = several(written, ("faults", index, "hospital")) or ()
        copies = [{**deepcopy(fault), "hospital": name} for name in names] or [fault]
        repeated += copies
        origins += [index] * len(copies)
    document.tree["faults"] = repeated
    if len(repeated) != len(faults):
        remap_entries(document, "faults", origins)
