"""Keeps a base scenario's references to hospitals valid when a study changes the hospitals.

These are the only values that are derived from a base before the study changes it. They are decided
for the whole study, because a stored study has one scenario for all its cells.
"""

from collections.abc import Sequence
from copy import deepcopy
from typing import Any, Final, TypeAlias

from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.parsing.document import Document, find
from tclearn.config.parsing.selectors import (
    find_keyed_mappings,
    find_tag_key,
    imply_hospitals,
    is_from_end,
    read_hospitals,
    resolve_positions,
    select_hospital,
)
from tclearn.config.scenario import BY_SITE
from tclearn.config.schema.short_forms import expand_path

Settings: TypeAlias = Sequence[tuple[str, Any]]
"""The dotted keys that a study sets anywhere, each with one of its values."""

_REGROUPING_KEYS: Final = ("global", "merge", "wards")
"""The keys under `data` that regroup the sites into different hospitals. The last hospital of a
`by-site` base may then no longer exist, so each cell resolves `last` itself."""


def keep_hospitals(base: Document, hospitals: Sequence[str], settings: Settings) -> None:
    """Edit the base in place so that it means the same hospitals after the study's settings."""
    is_by_site = base.tree.get("hospitals") == BY_SITE
    changed = [value for value in _list_values(settings, "hospitals") if value != BY_SITE]
    lists = [
        [select_hospital(name, hospitals) for name in read_hospitals(each)] for each in changed
    ]

    # A list of hospitals reorders or renames the sites, and wards divide them. Neither mixes them.
    data = base.tree.get("data")
    if is_by_site and changed and isinstance(data, dict):
        wards = [data.get("wards", 1), *_list_values(settings, "data", "wards")]
        if any(isinstance(each, list) for each in changed) or any(count != 1 for count in wards):
            data.setdefault("partition", BY_SITE)

    if is_by_site and any(_list_values(settings, "data", key) for key in _REGROUPING_KEYS):
        return

    _resolve_selectors(base, hospitals, settings, lists)

    # Only a partition by site allows a site's own spelling, such as "St. Mary", as a name.
    if isinstance(base.tree.get("hospitals"), list):
        base.tree["hospitals"] = list(hospitals)

    # The owners of the quorum sets stay the hospitals of a cell that has a default set, or none.
    if not _has_other_owners(settings, hospitals):
        imply_hospitals(base)

    _copy_tag_entries(base, hospitals, settings)


def _resolve_selectors(
    base: Document, hospitals: Sequence[str], settings: Settings, lists: Sequence[Sequence[str]]
) -> None:
    """Replace selectors such as `last` with names, where a cell would resolve them wrongly.

    Args:
        lists: Each list of hospitals that the study sets.
    """
    # `last` stays with its hospital. So does a number, if the study moves that hospital, or
    # changes its entry in a mapping by name.
    kept = {name for names in lists for name in names if _is_moved(name, names, hospitals)}
    for path, _ in find_keyed_mappings(base):
        keys = [key for key, _ in _list_entries(settings, path) if not key.isdigit()]
        kept.update(select_hospital(key, hospitals) for key in keys if not is_from_end(key))

    # Without `by-site`, a stored study cannot tell which hospital a site such as "Αθήνα" is.
    listed = set().union(*lists)
    listed_sites = {site for site, name in base.sites.items() if name in listed}
    resolve_positions(
        base,
        hospitals,
        lambda selector, name: is_from_end(selector) or name in kept or selector in listed_sites,
    )


def _copy_tag_entries(base: Document, hospitals: Sequence[str], settings: Settings) -> None:
    """Copy a tag's entry to a hospital with that tag, if the study edits the hospital's entry.

    All cells get the copy, so there is none if the study also changes the tag or its entry.
    """
    for path, entries in find_keyed_mappings(base):
        changes = _list_entries(settings, path)
        changed_keys = {key for key, _ in changes}
        for key in (key for key, value in changes if isinstance(value, dict)):
            tag = find_tag_key(base.tree, path, key, hospitals)
            if tag is None or tag in changed_keys:
                continue
            if not _list_values(settings, "tags", *tag.split("=", 1)):
                entries[select_hospital(key, hospitals)] = deepcopy(entries[tag])


def _is_moved(name: str, names: Sequence[str], hospitals: Sequence[str]) -> bool:
    return name in hospitals and names.index(name) != hospitals.index(name)


def _has_other_owners(settings: Settings, hospitals: Sequence[str]) -> bool:
    """Whether a study gives a quorum set to a new hospital, or replaces the sets by fewer."""
    for key, value in settings:
        is_edit = expand_path(key, value).removeprefix("scenario.").count(".") > 1
        for sets in _list_values([(key, value)], "protocol", "quorum_sets"):
            imply_hospitals(implying := Document("", {"protocol": {"quorum_sets": sets}}))
            owners = set(read_hospitals(implying.tree.get("hospitals", [])))
            if owners - set(hospitals) or (owners and not is_edit and owners != set(hospitals)):
                return True
    return False


def _list_entries(settings: Settings, path: YamlPath) -> list[tuple[str, Any]]:
    """The keys that settings change in the mapping at a path, each with its value."""
    values = _list_values(settings, *map(str, path))
    return [entry for value in values if isinstance(value, dict) for entry in value.items()]


def _list_values(settings: Settings, *path: str) -> list[Any]:
    """The values that settings give to the key at a path, or to a part of it."""
    values = []
    for key, value in settings:
        tree = value
        for step in reversed(expand_path(key, value).removeprefix("scenario.").split(".")):
            tree = {step: tree}
        if (found := find(tree, path)) is not None:
            values.append(found)
    return values
