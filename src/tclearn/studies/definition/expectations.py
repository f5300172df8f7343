"""Resolves a study's expectations before it runs: to its cells, and to their measures' units.

Each entry of the study file's `expect` list becomes a `Claim`, with one `CellCheck` for each
comparison that it implies. `estimation.findings` evaluates them once the study has run.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.mistakes import Problem
from tclearn.config.parsing.yaml_loader import dotted
from tclearn.config.schema.units import PPM

from ..errors import StudyError
from ..measures import FAILURES, Quantity, find_measure
from ..measures.failures import VOTE_FAILURES
from .axes import FAULTY_AXIS, matches
from .claims import Bound, Expectation, Relation, ThresholdClaim, parse_bound
from .family import Cell
from .fidelity import list_asked
from .metric_hints import find_metric_problem
from .selections import Axes, Grid, find_unknown
from .source import StudyFile

_UNITS: Final = {"%": "a share, such as 95 %", "ms": "a duration, such as 250 ms"}
"""How to write a bound, by the unit in which its measure is shown."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Reading:
    """A reference to one number in a cell's results."""

    cell: str
    """The id of the cell."""
    of: str
    """The name of the measure."""
    is_asked: bool
    """Whether the number is the estimate for the cell's question, rather than another measure's
    mean or rate of `held`."""
    counts_failures: bool
    """Whether the expectation names a failure, such as `fork`, so that the failure rate is read
    instead of the rate of `held`."""
    quantity: Quantity


@dataclass(frozen=True, slots=True, kw_only=True)
class CellCheck:
    """One comparison that an expectation asks of one cell."""

    relation: Relation
    reading: Reading
    reference: Reading | None
    """The other cell's number to compare with; None when comparing with `bound`."""
    bound: float
    """The bound, or the least gap to the reference, in the stored unit of the measure."""
    mistake: str
    """Why the comparison has no meaning, and is therefore never met; empty if it has one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Claim:
    """An expectation, with the cells and thresholds that it concerns."""

    expectation: Expectation
    cells: frozenset[str]
    """The ids of the selected cells."""
    thresholds: tuple[int, ...]
    """The positions of the selected thresholds, which are in the order of the families."""
    checks: tuple[CellCheck, ...]


def resolve_expectations(file: StudyFile, grid: Grid, axes: Axes) -> tuple[Claim, ...]:
    """Check that a study's expectations name only what exists, and resolve them.

    An expectation may name a value that an override removed from its axis; it is then skipped.

    Raises:
        StudyError: An axis, a value or a measure does not exist.
    """
    for index, expectation in enumerate(file.study.expect):
        for path, message in _find_problems(("expect", index), expectation, axes, file):
            raise StudyError(f"{file.document.place(path)}: {dotted(path)}: {message}")
    return tuple(_resolve(expectation, grid) for expectation in file.study.expect)


def list_mistakes(claims: Sequence[Claim]) -> Iterator[Problem]:
    """Yield a warning for each expectation that can never be met, or whose `of` has no effect."""
    for index, claim in enumerate(claims):
        expectation = claim.expectation
        if check := next((check for check in claim.checks if check.mistake), None):
            yield ("expect", index, check.relation), f"cannot be met: {check.mistake}"
        elif expectation.of is not None and not expectation.relations:
            yield ("expect", index, "of"), "has no effect; theory predicts the question's metric"


def _resolve(expectation: Expectation, grid: Grid) -> Claim:
    thresholds = expectation.thresholds
    where = thresholds.where if isinstance(thresholds, ThresholdClaim) else {}
    positions = (index for index, family in enumerate(grid.families) if matches(family.axes, where))
    is_of_cells = thresholds is None or expectation.rates or expectation.means
    cells = grid.select(expectation.where) if is_of_cells else []
    if expectation.of in VOTE_FAILURES:  # the other cells assume other verdicts
        cells = [cell for cell in cells if cell.task.vote_failure == expectation.of]
    return Claim(
        expectation=expectation,
        cells=frozenset(cell.id for cell in cells),
        thresholds=() if thresholds is None else tuple(positions),
        checks=tuple(_list_checks(expectation, cells, grid)),
    )


def _list_checks(
    expectation: Expectation, cells: Sequence[Cell], grid: Grid
) -> Iterator[CellCheck]:
    for relation in expectation.relations:
        wanted = getattr(expectation, relation)
        if relation in ("at_least", "at_most"):
            for cell in cells:
                yield _make_check(relation, _read(cell, expectation.of), None, wanted)
            continue
        for cell, other in grid.pair(cells, wanted.where):
            reading = _read(cell, expectation.of)
            reference = _read(other, wanted.of or expectation.of)
            if reference != reading:
                yield _make_check(relation, reading, reference, expectation.by or 0.0)


def _read(cell: Cell, of: str | None) -> Reading:
    """Return a reference to a cell's measure `of`, or by default to its question's estimate."""
    question = cell.question
    name = FAILURES.get(of, of) if of else question.of
    measure = find_measure(name)
    status = "violated" if of in FAILURES else "held"
    has_asked_status = measure.kind == "number" or question.status == status
    is_asked = of is None or (name == question.of and has_asked_status)
    is_difference = is_asked and question.kind == "difference"
    quantity = measure.quantity.difference if is_difference else measure.quantity
    return Reading(
        cell=cell.id,
        of=name,
        is_asked=is_asked,
        counts_failures=of in FAILURES and not is_asked,
        quantity=quantity,
    )


def _make_check(
    relation: Relation, reading: Reading, reference: Reading | None, written: Bound
) -> CellCheck:
    measured = find_measure(reading.of).quantity
    number, unit = parse_bound(written)
    bound = number * (PPM if measured.stored_unit == "ppm" else 1)

    # A bound must have the unit of its measure. A share of 5 is probably a typo for 5 %.
    quantity = reading.quantity if reference is None else reading.quantity.difference
    is_share = measured.shown_unit in ("%", "points")
    has_other_unit = number != 0 and unit not in ("", "%" if is_share else measured.shown_unit)
    mistake = ""
    if has_other_unit or (is_share and abs(bound) > max(quantity.most, -quantity.least)):
        wanted = _UNITS.get("%" if is_share else measured.shown_unit, "a plain number")
        mistake = f"{reading.of} needs {wanted}, found {format_bound(written)}"
    elif reference is not None and reference.quantity.stored_unit != measured.stored_unit:
        mistake = f"{reading.of} and {reference.of} have different units"
    return CellCheck(
        relation=relation, reading=reading, reference=reference, bound=bound, mistake=mistake
    )


def format_bound(bound: Bound) -> str:
    """Write a bound as its study file has it."""
    return bound if isinstance(bound, str) else f"{bound:.12g}"


def _find_problems(
    path: YamlPath, expectation: Expectation, axes: Axes, file: StudyFile
) -> Iterator[Problem]:
    if isinstance(expectation.thresholds, ThresholdClaim):
        family_axes = {name: values for name, values in axes.items() if name != FAULTY_AXIS}
        where_path: YamlPath = (*path, "thresholds", "where")
        yield from find_unknown(where_path, expectation.thresholds.where, family_axes, file)
    yield from find_unknown((*path, "where"), expectation.where, axes, file)
    yield from _find_measure_problems((*path, "of"), expectation.of, file)
    for key in ("less_than", "more_than"):
        reference = getattr(expectation, key)
        if reference is not None:
            yield from find_unknown((*path, key, "where"), reference.where, axes, file)
            yield from _find_measure_problems((*path, key, "of"), reference.of, file)


def _find_measure_problems(
    path: YamlPath, measure: str | None, file: StudyFile
) -> Iterator[Problem]:
    if measure in VOTE_FAILURES and measure not in list_asked(file.study, file.axes):
        yield (
            path,
            f"only the runs of a question of '{measure}' test it; expect 'judgement' instead",
        )
    if measure is not None and (
        problem := find_metric_problem(FAILURES.get(measure, measure), file)
    ):
        yield path, problem
