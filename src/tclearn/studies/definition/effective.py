"""Writes a planned study as a file that needs neither its overrides nor its original folder.

This *effective* study is stored as ``study.yaml`` in the results folder. It has the `--set`
overrides applied, the base scenario merged in, and paths that point to copies of the input files.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from tclearn.config.schema.fields import LINE_MAX
from tclearn.config.user_code.plugin_refs import file_part

from .claims import Label
from .plan import StudyPlan
from .source import resolved

_SELECTIONS: Final = ("where", "against")
"""The keys that name cells by their labels, which may look like paths."""


def resolve_plan(plan: StudyPlan, move: Callable[[str], str] = str) -> dict[str, Any]:
    """Return the content of the stored ``study.yaml``; `move` maps a path to that of its copy."""
    tree: dict[str, Any] = _replace_paths(resolved(plan.file), move)
    for axis in plan.file.axes:
        tree["sweep"][axis.name] = _keep_labels(axis.name, axis.labels, tree["sweep"][axis.name])

    # A file may not name the cells that `--set` has removed.
    for key in ("expect", "replications_where"):
        narrowed = (_narrow_claim(claim, dict(plan.axes)) for claim in tree[key])
        tree[key] = [claim for claim in narrowed if claim is not None]
    if not any(family.question.against for family in plan.families):
        tree["question"].pop("against", None)
    return tree


def _replace_paths(value: Any, move: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {
            key: entry if key in _SELECTIONS else _replace_paths(entry, move)
            for key, entry in value.items()
        }
    if isinstance(value, list):
        return [_replace_paths(entry, move) for entry in value]
    if not isinstance(value, str):
        return value
    file, name = file_part(value)
    return move(file) + name


def _keep_labels(axis: str, labels: Sequence[Label], values: Any) -> Any:
    """Keep the original labels of an axis whose values are file paths that have been rewritten."""
    if not isinstance(values, list):
        return values
    if values == list(labels) and not any(Path(str(value)).is_absolute() for value in values):
        return values
    pairs = zip(labels, values, strict=True)
    return {str(label)[-LINE_MAX:]: {axis: value} for label, value in pairs}


def _narrow_claim(
    claim: Mapping[str, Any], axes: Mapping[str, Sequence[Label]]
) -> dict[str, Any] | None:
    """Restrict an entry's `where` selections to existing cells; None if one selects no cell."""
    narrowed = {}
    for key, value in claim.items():
        narrow = _narrow_where if key == "where" else _narrow_claim
        narrowed[key] = narrow(value, axes) if isinstance(value, dict) else value
    return None if None in narrowed.values() else narrowed


def _narrow_where(
    where: Mapping[str, Any], axes: Mapping[str, Sequence[Label]]
) -> dict[str, Any] | None:
    narrowed = {}
    for axis, wanted in where.items():
        labels = wanted if isinstance(wanted, list) else [wanted]
        remaining = [label for label in labels if label in axes.get(axis, ())]
        if not remaining:
            return None
        narrowed[axis] = wanted if remaining == labels else remaining
    return narrowed
