"""Expands the shorthand that only study files have; `config.parsing.spelling` expands the rest.

For example, `scenario: quickstart` stands for `base: quickstart`, and `sweep.faulty` for
`faulty.count`. The expansion happens before validation, so the schema has only one form of each
key.
"""

import json
from typing import Any

from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.parsing.document import Document, at, find
from tclearn.config.parsing.grammar import JsonSchema, list_keys, list_schemas
from tclearn.config.parsing.spelling import set_twice, spell_out
from tclearn.config.schema.short_forms import expand_setting, find_root, insert

from .axes import FAULTY_AXIS, format_label
from .schema import SCENARIO_KEYS, STUDY_SECTIONS, Study


def spell_out_study(document: Document, grammar: JsonSchema) -> None:
    """Expand the shorthand keys and values of a study into their full forms, in place.

    Raises:
        ScenarioError: Two spellings set one key.
    """
    tree: dict[str, Any] = document.tree
    if isinstance(tree.get("scenario"), str) and "study" in tree:
        _move(document, ("scenario",), ("base",))
    spell_out(document, grammar)

    # A key that only a scenario has, or only a study, may stand on either side of `scenario`.
    for key in filter(is_of_scenario, list(tree)):
        for full_key, value in expand_setting(key, tree.pop(key)).items():
            _insert(document, (key,), ("scenario", *full_key.split(".")), value)
            document.dotted_keys.add(("scenario", *full_key.split(".")))
    for key in (*STUDY_SECTIONS, "fidelity", "replications"):
        if find(tree, ("scenario", key)) is not None:
            _move(document, ("scenario", key), (key,))

    if isinstance(tree.get("sweep"), dict):
        if isinstance(tree["sweep"].get(FAULTY_AXIS), list):
            _move(document, ("sweep", FAULTY_AXIS), ("faulty", "count"))
        axes = _flatten_axes(document, grammar)
        tree["sweep"] = {axis: _spell_points(axis, points) for axis, points in axes.items()}
    spell_out(document, grammar)


def is_of_scenario(key: str) -> bool:
    """Whether a dotted key belongs to a scenario, and not to a study."""
    return find_root(key) in SCENARIO_KEYS and find_root(key) not in Study.model_fields


def _move(document: Document, written: YamlPath, destination: YamlPath) -> None:
    _insert(document, written, destination, at(document.tree, written[:-1]).pop(written[-1]))


def _insert(document: Document, written: YamlPath, destination: YamlPath, value: object) -> None:
    document.copy_places(written, destination, value)
    if not insert(document.tree, destination, value):
        raise set_twice(document, written)


def _flatten_axes(document: Document, grammar: JsonSchema) -> dict[str, Any]:
    """Read `network: {loss: [0, 0.1]}` as the axis `network.loss`.

    This is unambiguous, because the value of a label is never a list.
    """
    sweep = at(document.tree, ("sweep",))
    axes = {}
    for axis, points in sweep.items():
        keys = list_keys(
            list_schemas((axis,) if axis in STUDY_SECTIONS else ("scenario", axis), grammar)
        )
        inner = points if isinstance(points, dict) else {}
        if not inner or not all(key in keys and isinstance(inner[key], list) for key in inner):
            axes[axis] = points
            continue
        for key, values in inner.items():
            name = f"{axis}.{key}"
            if name in sweep:
                raise set_twice(document, ("sweep", name))
            document.copy_places(("sweep", axis, key), ("sweep", name), values)
            axes[name] = values
    return axes


def _spell_points(axis: str, points: Any) -> Any:
    """Normalise an axis: put a single value in a list, and label lists and mappings by text."""
    if isinstance(points, dict):
        return points
    if not isinstance(points, list):
        return [points]
    if not any(isinstance(point, dict | list) for point in points):
        return points
    empty = "default" if "none" in points else "none"
    labelled = {_write_label(point) or empty: {axis: point} for point in points}
    return labelled if len(labelled) == len(points) else points


def _write_label(point: object) -> str:
    if not isinstance(point, dict | list):
        return format_label(point)
    return json.dumps(point, ensure_ascii=False)[1:-1].replace('"', "")
