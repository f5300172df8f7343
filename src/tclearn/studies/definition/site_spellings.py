"""Replaces the names of sites with those of their hospitals, so that a study can be stored.

The hospital of a site such as "Αθήνα" is `site-1`, which only `hospitals: by-site` can tell. A cell
that lists its hospitals learns that from the study's base, and a stored study has no base.
"""

from collections.abc import Mapping
from contextlib import suppress
from copy import deepcopy
from typing import Any

from tclearn.config.errors import ScenarioError
from tclearn.config.parsing.document import Document, find
from tclearn.config.parsing.selectors import read_hospitals, resolve_positions
from tclearn.config.parsing.spelling import spell_value
from tclearn.config.scenario import BY_SITE
from tclearn.fl.errors import FlError
from tclearn.loading.scenario import grammar, name_hospitals

from .axes import format_label, list_settings, read_axes


def replace_site_spellings(
    scenario: dict[str, Any], sweep: dict[str, Any], sites: Mapping[str, str]
) -> None:
    """Replace site names with hospital names in a study's scenario and axes, in place.

    Only the sites whose hospitals some cell lists under `hospitals` are replaced.
    """
    axes = read_axes(sweep)
    lists = [setting.value for setting in list_settings(axes) if setting.path == "hospitals"]
    listed = {
        name for names in (scenario.get("hospitals"), *lists) for name in read_hospitals(names)
    }
    sites = {site: name for site, name in sites.items() if name in listed}
    if not sites:
        return
    _rename(scenario, sites)
    for axis in axes:
        written = [{each.path: each.value for each in point.settings} for point in axis.points]
        renamed = [
            dict(_rename_setting(key, value, sites) for key, value in settings.items())
            for settings in written
        ]
        if renamed != written:  # the cells keep their labels
            sweep[axis.name] = dict(zip(map(format_label, axis.labels), renamed, strict=True))


def name_sites(scenario: Mapping[str, Any]) -> dict[str, str]:
    """Map each site to its hospital by reading the data, for stored studies that name sites."""
    document = Document("", {**deepcopy(dict(scenario)), "hospitals": BY_SITE})
    if find(scenario, ("data", "site")) or isinstance(find(scenario, ("data", "source")), dict):
        with suppress(ScenarioError, FlError):  # the cells that need these data report it
            name_hospitals(document)
    return document.sites


def _rename(tree: dict[str, Any], sites: Mapping[str, str]) -> None:
    document = Document("", tree, sites=dict(sites))
    resolve_positions(document, (), lambda selector, _: selector in sites)


def _rename_setting(key: str, value: Any, sites: Mapping[str, str]) -> tuple[str, Any]:
    """Rename the sites in the dotted key and in the value of a setting."""
    steps = key.split(".")
    path = tuple(int(step) if step.isdecimal() else step for step in steps)
    tree = spell_value(value, path, Document(""), grammar())
    for step in reversed(steps):
        tree = {step: tree}
    before = deepcopy(tree)
    _rename(tree, sites)
    if tree == before:
        return key, value
    renamed_steps = []
    for _ in steps:
        ((step, tree),) = tree.items()
        renamed_steps.append(step)
    return ".".join(renamed_steps), tree
