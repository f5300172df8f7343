"""Writes a planned study as a file that needs neither its overrides nor its original folder.

This *effective* study is stored as ``study.yaml`` in the results folder. It has the `--set`
overrides applied, the base scenario merged in, and paths that point to copies of the input files.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from tclearn.config.schema.fields import LINE_MAX

from .claims import Label
from .plan import StudyPlan
from .source import resolved

_SELECTIONS: Final = ("expect", "replications_where", "question")
"""The keys of a study that name cells by their labels, which may look like paths."""


def resolve_plan(plan: StudyPlan, copies: Mapping[str, str] | None = None) -> dict[str, Any]:
    """Return a study with its defaults, and with the paths of `copies` instead of their files."""
    tree = {
        key: value if key in _SELECTIONS else _replace_paths(value, copies or {})
        for key, value in resolved(plan.file).items()
    }
    for axis in plan.file.axes:
        tree["sweep"][axis.name] = _keep_labels(axis.name, axis.labels, tree["sweep"][axis.name])

    # A file may not name the cells that `--set` has removed.
    for key in ("expect", "replications_where"):
        narrowed = (_narrow_claim(claim, dict(plan.axes)) for claim in tree[key])
        tree[key] = [claim for claim in narrowed if claim is not None]
    if not any(family.question.against for family in plan.families):
        tree["question"].pop("against", None)
    return tree


def _replace_paths(value: Any, copies: Mapping[str, str]) -> Any:
    if isinstance(value, dict):
        return {key: _replace_paths(entry, copies) for key, entry in value.items()}
    if isinstance(value, list):
        return [_replace_paths(entry, copies) for entry in value]
    return copies.get(value, value) if isinstance(value, str) else value


def _keep_labels(axis: str, labels: Sequence[Label], values: Any) -> Any:
    """Keep the original labels of an axis whose values are file paths that have been rewritten."""
    if not isinstance(values, list) or values == list(labels):
        return values
    pairs = zip(labels, values, strict=True)
    return {str(label)[-LINE_MAX:]: {axis: value} for label, value in pairs}


def _narrow_claim(
    claim: Mapping[str, Any], axes: Mapping[str, Sequence[Label]]
) -> dict[str, Any] | None:
    """Restrict the selections of an entry to the cells that exist; None if none does."""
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
