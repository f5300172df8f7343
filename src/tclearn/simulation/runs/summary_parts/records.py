"""Summarises how the arrival and withdrawal of patient records changed a run's model.

`measurements.record_scores` measures these results.
"""

from dataclasses import dataclass
from typing import Annotated

from tclearn.formatting.humanize import percent, plural, seconds
from tclearn.formatting.parts import Table

from .dependence import DependsOn
from .part import Lines


@dataclass(frozen=True, slots=True, kw_only=True)
class YearScore:
    """The test scores at the end of a year or of the run, with and without newly arrived data.

    Scores are on the test set as it was then, in millionths.
    """

    year: int
    round: int
    rows: int
    """The members' training rows on the ledger, as rounded on arrival."""
    coalition: int
    first_data: int
    """The score of a fault-free run in which hospitals train only on their initial data."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UnlearningCost:
    """One rollback for withdrawn patients. Scores are on T as it was then, in millionths."""

    hospital: str
    round: int
    """The number of rounds that had passed at the rollback."""
    back_to: int
    """The round of the model that the rollback restored; 0 for the first model."""
    score_before: int | None
    score_after: int | None
    recovery_rounds: int | None = None
    """Rounds until the score was within one point of the earlier one; None if it never was."""
    recovery_us: int | None = None
    """The simulated time that the recovery rounds took."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordsResult:
    """Arrivals and withdrawals in one run."""

    years: Annotated[tuple[YearScore, ...], DependsOn.BLOCKS | DependsOn.FURTHER_TRAINING]
    """The scores by year; empty without arrivals, without a test set, or with
    `first_data_misfit`."""
    first_data_misfit: str | None = None
    """A scenario key whose value fits all the data but not the first block, if there is one."""
    withdrawn: int
    """The number of withdrawn patients, rounded up to tens."""
    not_unlearned: tuple[str, ...]
    """Hospitals whose withdrawn patients have a part in the final model, by their commitments."""
    unlearning: tuple[UnlearningCost, ...]


def record_rows(result: RecordsResult) -> Lines:
    """Yield the lines on arrivals, withdrawals and the cost of unlearning."""
    for last in result.years[-1:]:
        scores = f"{percent(last.coalition)} on T in year {last.year}"
        yield "arrivals", f"{scores}; {percent(last.first_data)} with the first block only"
    if key := result.first_data_misfit:
        yield "arrivals", f"their gain was not measured: {key} does not fit the first block alone"
    if result.withdrawn:
        yield "withdrawn", f"up to {result.withdrawn} patients (rounded up to tens)"
    for cost in result.unlearning:
        yield "unlearning", _describe_cost(cost)
    if result.not_unlearned:
        where = ", ".join(result.not_unlearned)
        yield "not unlearned", f"the model keeps what it learned before withdrawals at {where}"


def _describe_cost(cost: UnlearningCost) -> str:
    target = f"round {cost.back_to}" if cost.back_to else "the beginning"
    lost = f"{cost.hospital} went back {plural(cost.round - cost.back_to, 'round')} to {target}"
    if cost.score_before is None:
        return lost
    scores = f"{lost}; on T {percent(cost.score_before)} -> {percent(cost.score_after)}"
    if cost.recovery_rounds is None or cost.recovery_us is None:
        return f"{scores}, not regained by the end"
    took = f"{plural(cost.recovery_rounds, 'round')}, {seconds(cost.recovery_us)}"
    return f"{scores}, within one point again after {took}"


def years_table(result: RecordsResult) -> Table:
    """The scores year by year."""
    rows = [
        (
            str(score.year),
            str(score.round),
            str(score.rows),
            percent(score.coalition),
            percent(score.first_data),
        )
        for score in result.years
    ]
    columns = ("year", "round", "training rows", "on T", "first block only")
    return Table(columns, rows, key="years")
