"""Proposes the learning task of a table, its target columns, and what their values mean.

A task that the user named is kept, or rejected with the reason. Every guess comes with a warning.
Survival has two targets, a time and an event. In multi-label classification, each target is a
"finding" that is present or absent.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from typing import Final

import numpy as np

from ...errors import DataError
from ...readers.cells import read_names
from ...readers.measurements import read_measurements
from ...readers.missing_values import MissingValues, as_number
from ...readers.numbers import infer_decimal_separator
from ...readers.table import BoolArray, Table
from ...readers.text import format_names, split_words
from ...tasks import CLASSIFICATION
from ..columns import drop_if_incomplete, strip_file_name
from ..dataset import Measurements
from ..spec import TableSpec
from ..targets import plain_flag, read_flags
from .column_meanings import names_outcome, suggests_outcome
from .endpoint_names import (
    DEATH,
    describes_event,
    endpoints_of,
    meaning_of_one,
    mentions_follow_up,
    names_date,
    names_event,
    names_follow_up,
    names_interval,
    names_survival,
    names_time,
)

CLASSES_MAX: Final = 10
"""The most classes that a column may have to be proposed as the label."""
SAMPLE_ROWS: Final = 2000
"""The number of leading rows that are inspected to decide whether a column is a measurement."""

_CLASS_ROWS_MIN: Final = 5
"""The fewest rows of a class; a smaller one cannot be in every set."""
_UNKNOWN_SHARE_MAX: Final = 0.1
"""If more rows have an empty finding, empty cells mean absent rather than unknown."""
_CODED: Final = re.compile(r"([01]):\D")
"""Matches a code with its meaning, such as cBioPortal's `1:DECEASED`."""
_NAME_TARGETS: Final = "--set 'data.targets=[TIME, EVENT]'"
_NO_PAIR: Final = (
    f"no two columns are named like a time and its event; name them with {_NAME_TARGETS}"
)


@dataclass(frozen=True, slots=True)
class Proposal:
    """A task for a table. Classification leaves the search for its label to the caller."""

    spec: TableSpec
    task: str = CLASSIFICATION.name
    remarks: tuple[str, ...] = ()
    obstacle: str = ""
    """Why no outcome is proposed, if the user has to decide something first."""


def propose_targets(table: Table, spec: TableSpec, task: str | None) -> Proposal:
    """Complete the declarations of the targets, given the task that the user named, if any.

    Raises:
        DataError: The table does not fit the named task, or the declared targets are ambiguous.
    """
    if task == CLASSIFICATION.name:
        return Proposal(spec)
    if spec.label:
        return _reconsider_label(table, spec)
    if spec.targets:
        return _complete_targets(table, spec, task)
    proposal = Proposal(spec)
    if task in (None, "survival"):
        proposal = _find_survival(table, spec, is_named=task is not None)
    if proposal.spec.targets:
        return proposal
    outcomes = [name for name in table.names if names_outcome(name) and name not in spec.drop]
    if task in (None, "regression") and len(outcomes) == 1:
        numeric = _reconsider_label(table, replace(spec, label=outcomes[0]), task)
        if numeric.spec.targets:
            return replace(numeric, remarks=(*proposal.remarks, *numeric.remarks))
    if task is None:
        return proposal
    key = "data.image and data.mask" if task == "segmentation" else "data.targets"
    raise DataError(f"{table.path}: name the columns for the {task!r} task with --set {key}")


def propose_for_frame(table: Table, spec: TableSpec) -> Proposal:
    """Propose classification, the only task for a DataFrame, and warn if it looks like survival."""
    pairs = _rank_pairs(table, list(table.names), spec)
    why = "a frame is only classified; save it as a .csv file, and check that"
    remarks = (
        f"{time!r} and {event!r} are not read as survival: {why}" for time, event in pairs[:1]
    )
    return Proposal(spec, remarks=tuple(remarks))


def offer_regression(table: Table, spec: TableSpec, *, is_guess: bool) -> Iterator[str]:
    """Suggest regression if the label (the last column, if guessed) has many numbers."""
    name = spec.label
    if is_guess and not suggests_outcome(name):
        name = next((column for column in reversed(table.names) if column not in spec.drop), "")
    if not name or spec.positive or _names_censored_time(name):
        return
    if (count := _count_numbers(table, name, spec)) > CLASSES_MAX:
        yield (
            f"{name!r} has {count} different numbers: to predict it by regression, name it under "
            "data.targets"
        )


def has_few_values(table: Table, name: str, spec: TableSpec) -> bool:
    """Whether a column has at most `CLASSES_MAX` distinct values in its first rows."""
    return len(read_names(table.cells(name)[:SAMPLE_ROWS], spec.gaps(name)).texts) <= CLASSES_MAX


def is_follow_up(table: Table, name: str, spec: TableSpec) -> bool:
    """Whether a column seems to be a time of follow-up. `T` with few values is a tumour's stage."""
    return names_follow_up(name) and not (len(name) == 1 and has_few_values(table, name, spec))


def is_event(table: Table, name: str, spec: TableSpec) -> bool:
    """Whether a column seems to hold an event. `outcome` does if it has words such as `dead`."""
    if not (names_event(name) or names_outcome(name)) or not has_few_values(table, name, spec):
        return False
    return names_event(name) or any(map(describes_event, _texts(table, name, spec)))


def _names_censored_time(name: str) -> bool:
    """Whether a name leaves no doubt that it is a time of follow-up: `os_days`, not `days`."""
    return names_follow_up(name) and names_survival(name)


def _read_numbers(table: Table, name: str, spec: TableSpec) -> Measurements:
    parts = [
        read_measurements(file, name, spec.rule(name), partial(infer_decimal_separator, file))
        for file in table.files
    ]
    return np.concatenate(parts)


def _count_numbers(table: Table, name: str, spec: TableSpec) -> int:
    """Return how many different numbers a column has; 0 for text, or for a few values."""
    if has_few_values(table, name, spec):
        return 0
    try:
        numbers = _read_numbers(table, name, spec)
    except DataError:
        return 0
    return len(np.unique(numbers[~np.isnan(numbers)]))


def _texts(table: Table, name: str, spec: TableSpec) -> tuple[str, ...]:
    return read_names(table.cells(name), spec.gaps(name)).texts


def _is_empty(table: Table, name: str) -> BoolArray:
    return read_names(table.cells(name), MissingValues(())).codes < 0


def _with_complete_rows(table: Table, spec: TableSpec) -> TableSpec:
    for name in filter(None, (*spec.targets, spec.censoring_time)):
        spec = drop_if_incomplete(table, spec, name)
    return spec


def _reconsider_label(table: Table, spec: TableSpec, task: str | None = None) -> Proposal:
    """Propose regression for a label whose numbers are too many to be classes."""
    name = spec.label
    count = 0 if spec.positive else _count_numbers(table, name, spec)
    if count <= CLASSES_MAX:
        return Proposal(spec)
    numbers = _read_numbers(table, name, spec)
    class_rows = np.unique(numbers[~np.isnan(numbers)], return_counts=True)[1]
    if task is None and class_rows.min() >= _CLASS_ROWS_MIN:
        return Proposal(spec)
    remark = (
        f"{name!r} has {count} different numbers, so the scenario predicts it by regression; "
        "--set task=classification makes classes of them"
    )
    spec = _with_complete_rows(table, replace(spec, label="", targets=(name,)))
    return Proposal(spec, "regression", (remark,))


def _complete_targets(table: Table, spec: TableSpec, task: str | None) -> Proposal:
    """Propose the meaning of declared targets, and their task unless it is named."""
    remarks = []
    if task in (None, "survival") and _is_reversed(table, spec):
        spec = replace(spec, targets=spec.targets[::-1])
        remarks.append("the two targets are exchanged: survival needs the time first")
    if task is None:
        task = _guess_task(table, spec)
        if len(spec.targets) > 1 or task != "regression":
            remarks.append(f"the {task!r} task is a guess; --set task=NAME chooses another")
    if task == "survival":
        spec = _complete_survival(table, spec, remarks)
    elif task == "multi-label":
        spec = _complete_findings(table, spec, remarks)
    elif any(map(_names_censored_time, spec.targets)):
        remarks.append(f"regression ignores censoring; for survival, {_NAME_TARGETS}")
    return Proposal(_with_complete_rows(table, spec), task, tuple(remarks))


def _is_reversed(table: Table, spec: TableSpec) -> bool:
    if len(spec.targets) != 2:
        return False
    event, time = spec.targets
    is_named = names_event(event) or names_follow_up(time)
    return is_named and has_few_values(table, event, spec) and not has_few_values(table, time, spec)


def _guess_task(table: Table, spec: TableSpec) -> str:
    few = [name for name in spec.targets if has_few_values(table, name, spec)]
    values = {name: _texts(table, name, spec) for name in few}
    unusual = {text for texts in values.values() for text in texts if plain_flag(text) is None}
    has_uncertain = len(few) > 1 and all(as_number(text) == -1 for text in unusual)
    if len(few) == len(spec.targets) and (not unusual or has_uncertain):
        return "multi-label"
    if len(spec.targets) != 2 or spec.targets[1] not in few:
        return "regression"
    time, event = spec.targets
    is_survival = names_follow_up(time) or names_event(event) or len(values[event]) <= 2
    return "survival" if is_survival else "regression"


def _complete_findings(table: Table, spec: TableSpec, remarks: list[str]) -> TableSpec:
    """Read -1, and empty cells if there are many, as absent, unless their meaning is declared."""
    declared = MissingValues((*spec.present, *spec.absent))
    texts = {text for name in spec.targets for text in _texts(table, name, spec)}
    absent = ["-1"] if any(as_number(text) == -1 for text in texts) and "-1" not in declared else []
    has_empty = np.any([_is_empty(table, name) for name in spec.targets], axis=0)
    wants_drop = not set(spec.targets).isdisjoint(spec.drop_rows)
    if has_empty.mean() > _UNKNOWN_SHARE_MAX and "" not in declared and not wants_drop:
        absent.insert(0, "")
    if absent:
        listing = " and ".join(text or "an empty cell" for text in absent)
        remarks.append(
            f"reading {listing} in the targets as absent is a guess; data.findings.present reads "
            "a value as present, and data.missing leaves its rows out"
        )
    return replace(spec, absent=(*spec.absent, *absent))


def _find_survival(table: Table, spec: TableSpec, *, is_named: bool) -> Proposal:
    """Find a time and an event, or say why columns that are named like them do not serve."""
    names = [name for name in table.names if name not in (*spec.drop, spec.censoring_time)]
    pairs = _rank_pairs(table, names, spec)
    if not pairs:
        lack = _explain_missing_survival_column(table, names, spec)
        if is_named:
            raise DataError(f"{table.path}: {lack or _NO_PAIR}")
        return Proposal(spec, remarks=(lack,) if lack else ())
    not_survival = f"{' and '.join(map(repr, pairs[0]))} are not read as survival"
    if not is_named and (outcomes := list(filter(names_outcome, names))):
        why = f"{outcomes[0]!r} is named as the outcome; --set task=survival prefers them"
        return Proposal(spec, remarks=(f"{not_survival}: {why}",))
    time, event = pairs[0]
    guess = (
        f"survival is a guess, with the time {time!r} and the event in {event!r}; "
        "data.targets chooses other columns, and data.label classifies instead"
    )
    remarks = [guess]
    try:
        survival_spec = _complete_survival(table, replace(spec, targets=pairs[0]), remarks)
    except DataError as error:
        if is_named:
            raise
        remark = f"{not_survival}: {strip_file_name(table, error)}"
        others = [name for name in names if not (names_event(name) or names_survival(name))]
        if any(map(suggests_outcome, others)):
            return Proposal(spec, remarks=(remark,))
        obstacle = (
            "No scenario is generated for a table that resembles survival data; follow this "
            "advice, or classify with --set data.label=COLUMN"
        )
        return Proposal(spec, remarks=(remark,), obstacle=obstacle)
    return Proposal(_with_complete_rows(table, survival_spec), "survival", tuple(remarks))


def _explain_missing_survival_column(table: Table, names: list[str], spec: TableSpec) -> str:
    """Explain what a table with signs of survival lacks; empty if it has no such signs."""
    if times := list(filter(_names_censored_time, names)):
        return (
            f"{times[0]!r} is named like a time of follow-up, but no column like its event; for "
            f"survival, {_NAME_TARGETS}"
        )
    ends = [name for name in names if names_interval(name) or names_date(name)]
    has_event = any(is_event(table, name, spec) for name in names)
    if len(ends) > 1 and (has_event or any(map(names_survival, ends))):
        return (
            f"the follow-up seems to be given by its start and end, in {format_names(ends)}; "
            "survival needs one row for each patient, with the time between them and the event; "
            f"add those columns, and {_NAME_TARGETS}"
        )
    return ""


def _rank_pairs(table: Table, names: list[str], spec: TableSpec) -> list[tuple[str, str]]:
    """Return the pairs of a time and an event of one endpoint, the likeliest first."""
    like_events = list(filter(names_event, names))
    events = [name for name in names if is_event(table, name, spec)]
    # A column named `OS` or `survival` holds the event in some tables, and the time in others.
    times = [name for name in like_events if name not in events and names_survival(name)]
    times = [*(name for name in names if is_follow_up(table, name, spec)), *times]
    ranks = {}
    for time, event in product(times, events):
        of_time, of_event = endpoints_of(time), endpoints_of(event)
        if of_time and of_event and of_time != of_event:
            continue
        is_death = of_event == {DEATH}
        fits = of_time == of_event or (is_death and names_survival(time))
        shared_words = len(split_words(time) & split_words(event))
        # The status at the end of the follow-up beats an earlier one, such as that at discharge.
        is_same_period = mentions_follow_up(time) and mentions_follow_up(event)
        ranks[time, event] = (fits, is_same_period, is_death, of_time == of_event, shared_words)
    return sorted(ranks, key=ranks.__getitem__, reverse=True)


def _complete_survival(table: Table, spec: TableSpec, remarks: list[str]) -> TableSpec:
    """Declare the values of the event, the time of censored rows, and times that are unknown.

    Raises:
        DataError: The event is ambiguous, or the times are not numbers or leave out the censored.
    """
    if not spec.event:
        spec = _guess_event(table, spec, remarks)
    time, event = spec.targets
    is_censored = read_flags(table, event, spec) == 0
    if spec.censoring_time is None and not _has_times(table, time, spec, is_censored):
        spec = _guess_censoring_time(table, spec, is_censored, remarks)
    for name in filter(None, (time, spec.censoring_time)):
        times = _read_numbers(table, name, spec)
        negative = tuple(f"{value:.15g}" for value in np.unique(times[times < 0]))
        if len(negative) > CLASSES_MAX:
            raise DataError(
                f"{table.path}, column {name!r}: {(times < 0).sum()} times are negative"
            )
        if negative:
            remarks.append(f"the negative times in {name!r} are treated as missing values")
            markers = (*spec.missing_where.get(name, ()), *negative)
            spec = replace(spec, missing_where={**spec.missing_where, name: markers})
    return spec


def _guess_event(table: Table, spec: TableSpec, remarks: list[str]) -> TableSpec:
    """Declare which values are the event, unless they are read rightly without that."""
    name = spec.targets[1]
    counts = dict(sorted(read_names(table.cells(name), spec.gaps(name)).counts().items()))
    meanings = _guess_meanings(name, list(counts))
    events = tuple(text for text in meanings if meanings[text])
    if None in meanings.values() or not events:
        listing = ", ".join(f"{text} ({counts[text]} rows)" for text in [*counts][:CLASSES_MAX])
        raise DataError(
            f"{table.path}, column {name!r}: nothing shows which of {listing or 'its values'} is "
            "the event; name it with --set data.event=VALUE"
        )
    if len(events) == len(counts) and _is_empty(table, name).mean() > _UNKNOWN_SHARE_MAX:
        remarks.append(f"reading an empty {name!r} as censored is a guess; see data.censored")
        return replace(spec, event=events, censored=("",))
    is_one_form = len({as_number(text) is None for text in counts}) == 1
    if is_one_form and all(plain_flag(text) == meanings[text] for text in counts):
        return spec
    remarks.append(
        f"the event {format_names(events)} in {name!r} is a guess; data.event names another value"
    )
    return replace(spec, event=events)


def _guess_meanings(name: str, texts: list[str]) -> dict[str, bool | None]:
    """Return for each value of an event column whether it is the event; None if that is unclear."""
    if set(map(as_number, texts)) == {1, 2}:  # the convention of R's `Surv`
        return {text: as_number(text) == 2 for text in texts}
    one_is_event = meaning_of_one(name) != "censored"
    return {text: _guess_meaning(text, one_is_event=one_is_event) for text in texts}


def _guess_meaning(text: str, *, one_is_event: bool) -> bool | None:
    """Whether a value is the event, by its words or its flag; None if its code contradicts them."""
    coded = _CODED.match(text)
    flag = plain_flag(coded[1] if coded else text)
    by_flag = None if flag is None else bool(flag) == one_is_event
    by_words = describes_event(text)
    if by_words is None:
        return by_flag
    return None if coded and by_words != by_flag else by_words


def _has_times(table: Table, name: str, spec: TableSpec, rows: BoolArray) -> bool:
    """Whether at least half of some rows have a time in a column."""
    return bool(2 * (_read_numbers(table, name, spec)[rows] > 0).sum() >= rows.sum())


def _is_empty_for(table: Table, name: str, spec: TableSpec, rows: BoolArray) -> bool:
    """Whether a column holds only numbers, and none in some rows."""
    try:
        numbers = _read_numbers(table, name, spec)
    except DataError:
        return False
    return bool(np.isnan(numbers[rows]).all())


def _guess_censoring_time(
    table: Table, spec: TableSpec, is_censored: BoolArray, remarks: list[str]
) -> TableSpec:
    """Find the time of the censored rows in another column, so that they are not dropped."""
    time, event = spec.targets
    has_event = read_flags(table, event, spec) == 1
    names = [
        name
        for name in filter(names_follow_up, table.names)
        if endpoints_of(name) <= endpoints_of(time) and name not in spec.drop
    ]
    varied = [name for name in names if _count_numbers(table, name, spec)]
    # Few different values are usually codes. But the censored may be few, or end on one day.
    uniform = [
        name for name in filter(names_time, names) if _is_empty_for(table, name, spec, has_event)
    ]
    for name in (*varied, *uniform):
        if _has_times(table, name, spec, is_censored):
            remarks.append(
                f"censored rows have no {time!r}; that their time is in {name!r} is a guess, and "
                "data.censoring_time names another column"
            )
            return replace(spec, censoring_time=name)
    raise DataError(
        f"{table.path}, column {time!r}: most of the {is_censored.sum()} censored rows have no "
        "time; name the column with their time with --set data.censoring_time=COLUMN"
    )
