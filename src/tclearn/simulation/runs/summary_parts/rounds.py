"""The parts of a run's summary on the course of its rounds: models, outages and simulated time."""

from dataclasses import dataclass

from tclearn.formatting.humanize import percent, plural, seconds

from ...coalition.accounts import Accounts
from .accounts import count_undecided
from .part import Detail, Lines, StoppedRun


@dataclass(frozen=True, slots=True)
class Score:
    """The scores of a run's first and final model on the shared validation set, in millionths."""

    first: int | None
    """The score of the model that the run began with."""
    final: int | None
    """The score of the last accepted model."""


@dataclass(frozen=True, slots=True)
class Loss:
    """Mean cross-entropies on the shared validation set G; None where they are not finite."""

    first: float | None
    """The loss of the model that the run began with."""
    final: float | None
    """The loss of the last accepted model."""


def count_models(
    accepted: int | None, lost: int | None, empty: int | None, accounts: Accounts | None
) -> str:
    """Count the accepted and rejected models, and the rounds that ended in another way."""
    # `lost` includes the empty and undecided rounds; some stored runs do not count those.
    undecided = count_undecided(accounts)
    rejected = (lost or 0) - (empty or 0) - undecided
    counts = f"{accepted} accepted, {rejected} rejected"
    if empty_count := undecided + (empty or 0):
        counts += f", {plural(empty_count, 'empty round')}"
    elif rejected and empty is None:
        counts += " or never proposed"
    return counts


def model_rows(counts: str, score: Score | None) -> Lines:
    """Yield the line on the accepted and rejected models, and on their score on G."""
    if score is not None:
        change = f"{percent(score.first)} -> {percent(score.final)}"
        yield Detail("models", f"{counts}; score on G {change}")


def measure_outages(run: StoppedRun) -> tuple[str, ...] | None:
    """Return a description of each outage of a run; None if it had none."""
    return run.outcome.outages or None


def outage_rows(outages: tuple[str, ...]) -> Lines:
    """Yield the line on the outages that took place."""
    if outages:
        yield "outages", "; ".join(outages)


def unscored_rows(hospitals: tuple[str, ...]) -> Lines:
    """Yield the line on the hospitals that validate only on the shared validation set G."""
    if hospitals:
        cause = "the local set L has too few different outcomes for a score"
        yield "verdicts", f"only G is used at {', '.join(hospitals)}: {cause}"


def time_rows(simulated_us: int | None, event_count: int | None) -> Lines:
    """Yield the line with the simulated time of a run and the number of its events."""
    if simulated_us is not None:
        yield Detail("simulated", f"{seconds(simulated_us)}, {event_count} events")
