"""Finds columns that are known only after the follow-up, and so must not be features.

A survival table often records several endpoints, such as relapse and death. Those that are not the
target would leak it. They are recognised by their names, or by how their values follow the target.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from ...readers.table import BoolArray, Table
from ..dataset import Dataset, Measurements
from ..spec import TableSpec
from .endpoint_names import names_event, names_interval, names_survival
from .target_inference import is_event, is_follow_up

_SAME_TIME_SHARE: Final = 0.25
"""Another endpoint is censored on the same day as the first, in at least this share of rows."""
_DISTINCT_TIMES_MIN: Final = 20
"""The fewest distinct times to compare a column with; with fewer, a measurement may equal them by
chance."""
_CORRELATION_MIN: Final = 0.7


def find_named_endpoints(
    table: Table, spec: TableSpec, declared: TableSpec, task: str
) -> dict[str, str]:
    """Return the undeclared columns that are named like an endpoint, each with the reason."""
    times = [name for name in table.names if is_follow_up(table, name, spec)]
    events = [name for name in table.names if is_event(table, name, spec)]
    # Without such a sign, `duration` and `status` are ordinary features.
    has_endpoint = (
        task == "survival"
        or bool(times and events)
        or not {*times, *events}.isdisjoint(spec.outcomes)
        or any(map(names_survival, spec.outcomes))
    )
    # A proposed marker of missing values is no sign that the user wants a column.
    named = dict(replace(spec, missing_where=declared.missing_where).named())
    reasons = {}
    for name in table.names:
        if name in named or not (has_endpoint or (name in times and names_survival(name))):
            continue
        if name in times or names_interval(name):
            reasons[name] = "a time of follow-up is part of the outcome"
        elif name in events or names_event(name) or names_survival(name):
            reasons[name] = "it is named like an endpoint, which is known only later"
    return reasons


def find_hidden_endpoints(dataset: Dataset, declared: TableSpec) -> dict[str, str]:
    """Return the undeclared features whose values follow the survival targets, with the reason."""
    if dataset.targets is None:
        return {}
    times, events = dataset.targets.T
    named = dict(declared.named())
    features = {
        name: column
        for name, column in zip(dataset.feature_names, dataset.measurements.T, strict=True)
        if name not in named
    }
    has_many_times = len(np.unique(times)) >= _DISTINCT_TIMES_MIN
    reasons = {}
    for name, column in features.items():
        if _are_correlated(np.isnan(column), events == 0):
            reasons[name] = "it is filled in mostly after the event, like a cause of death"
        elif has_many_times and (column.astype(np.float32) == times).mean() >= _SAME_TIME_SHARE:
            reasons[name] = "it often equals the time of follow-up, like that of another endpoint"
            is_earlier = column.astype(np.float32) < times
            for other, flags in features.items():
                if _is_binary(flags) and _are_correlated(flags == np.nanmax(flags), is_earlier):
                    reasons[other] = f"it seems to be the event of {name!r}"
    return reasons


def _is_binary(column: Measurements) -> bool:
    return len(np.unique(column[~np.isnan(column)])) == 2


def _are_correlated(one: BoolArray, other: BoolArray) -> bool:
    """Whether two conditions hold in nearly the same rows."""
    if not all(condition.any() and not condition.all() for condition in (one, other)):
        return False
    return bool(np.corrcoef(one, other)[0, 1] >= _CORRELATION_MIN)
