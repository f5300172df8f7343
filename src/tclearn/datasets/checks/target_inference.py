"""Completes the rules for the outcome that the user named, or asks for missing settings.

Survival has two targets, a time and an event. In multi-label classification, each target is a
"finding" that is present or absent.
"""

from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.data.findings import Finding
from tclearn.fl.tasks import CLASSIFICATION
from tclearn.text import format_names

from ..cells.conversions import read_names
from ..cells.measurements import are_measurements
from ..cells.table import Table
from ..tables.columns import drop_if_incomplete
from ..tables.spec import TableSpec
from ..tables.targets import plain_flag, read_flags
from .coding_warnings import CODES_MAX
from .questions import ask, ask_for_outcome

_CLASS_ROWS_MIN: Final = 5
"""The fewest rows of a class; a smaller one cannot be in every set."""
_EMPTY_SHARE_MAX: Final = 0.1
"""The share of empty cells in a binary target above which they may mean "no", not "unknown"."""


class Proposal(NamedTuple):
    """The inferred column rules and task of a table, with any question for the user."""

    spec: TableSpec
    task: str = CLASSIFICATION.name
    remarks: tuple[str, ...] = ()
    question: Finding | None = None
    """What the user has to say first; `spec` then has no outcome."""


def propose_targets(table: Table, spec: TableSpec, task: str | None) -> Proposal:
    """Complete the rules of the outcome, given the task that the user named, if any."""
    if spec.mask is not None:
        return Proposal(spec, task or "segmentation")
    if spec.label and (task or spec.positive or not _has_many_numbers(table, spec.label, spec)):
        return Proposal(spec)
    remarks = []
    if spec.label:
        remarks.append(
            f"{spec.label!r} has many numbers, so the scenario predicts it by regression"
        )
        spec = replace(spec, label="", targets=(spec.label,))

    task = task or _find_task(table, spec)
    if question := _ask_about_targets(table, spec, task):
        unset = replace(spec, targets=(), event=(), censored=(), censoring_time=None)
        return Proposal(unset, question=question)
    for name in filter(None, (*spec.targets, spec.censoring_time)):
        spec = drop_if_incomplete(table, spec, name)
    return Proposal(spec, task, tuple(remarks))


def _count(table: Table, name: str, spec: TableSpec) -> dict[str, int]:
    return dict(read_names(table.cells(name), spec.gaps(name)).counts())


def _has_many_numbers(table: Table, name: str, spec: TableSpec) -> bool:
    """Whether a column has numbers of which some are too rare to be classes."""
    counts = _count(table, name, spec)
    are_numbers = are_measurements([*counts])
    return len(counts) > CODES_MAX and min(counts.values()) < _CLASS_ROWS_MIN and are_numbers


def _find_task(table: Table, spec: TableSpec) -> str:
    """Return the only task that the targets can have; empty if they may be a time and an event."""
    values = [_count(table, name, spec) for name in spec.targets]
    if all(
        plain_flag(text) is not None or as_number(text) == -1 for texts in values for text in texts
    ):
        return "multi-label" if values else CLASSIFICATION.name
    return "" if len(values) == 2 and min(map(len, values)) <= CODES_MAX else "regression"


def _ask_about_targets(table: Table, spec: TableSpec, task: str) -> Finding | None:
    """Ask for the outcome, for its task, or for the meaning of its values."""
    if not spec.targets:
        return ask_for_outcome(task)
    if not task:
        return ask("task=TASK", "give survival for a time and then its event, or else regression")
    if task == "survival":
        return ask_about_survival(table, spec)

    unclear = []
    for name in spec.targets if task == "multi-label" else ():
        unclear += [text for text in _count(table, name, spec) if as_number(text) == -1]
        unclear += [""] * (_is_often_empty(table, name) and name not in spec.drop_rows)
    declared = MissingValues((*spec.present, *spec.absent))
    if unclear := sorted({text for text in unclear if text not in declared}):
        advice = "list each as absent, under data.findings.present, or leave its rows out"
        return ask(
            "data.findings.absent=VALUES", f"the targets have {format_names(unclear)}: {advice}"
        )
    return None


def _is_often_empty(table: Table, name: str) -> bool:
    return bool((read_names(table.cells(name), frozenset()).codes < 0).mean() > _EMPTY_SHARE_MAX)


def ask_about_survival(table: Table, spec: TableSpec) -> Finding | None:
    """Ask for a missing survival setting: the event's value, the censored values, or their time."""
    time, event = spec.targets
    counts = _count(table, event, spec)
    if len(counts) == 1 and _is_often_empty(table, event) and not spec.censored:
        text = 'give [""] if these are censored, and its value under data.event'
        return ask("data.censored=VALUES", f"{event!r} has one value and many empty cells: {text}")
    if not spec.event:
        listing = ", ".join(f"{text} ({counts[text]} rows)" for text in sorted(counts)[:CODES_MAX])
        text = f"name the value of the second target, {event!r}, that is the event: {listing}"
        return ask("data.event=VALUE", text)

    times = read_names(table.cells(time), spec.gaps(time))
    is_time = np.array([*(as_number(text) != 0 for text in times.texts), False])
    has_time = is_time[times.codes][read_flags(table, event, spec) == 0]
    if spec.censoring_time is None and 2 * has_time.sum() < len(has_time):
        fact = f"most of the {len(has_time)} censored rows have no {time!r}"
        return ask("data.censoring_time=COLUMN", f"{fact}; name the column with their time")
    return None
