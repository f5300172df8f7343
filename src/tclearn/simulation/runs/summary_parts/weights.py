"""The part of a run's summary on how much each update counts in an average."""

from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugins import read_sources

from .part import Detail, Lines, StoppedRun

_WEIGHTS = {
    "rows": "each update is weighted by the number of rows that its hospital claims",
    "equal": "all updates have equal weight, however many rows their hospitals claim",
    "rule": "a custom rule may weight each update by the number of rows that its hospital claims",
}


def find_weights(scenario: Scenario) -> str | None:
    """Return how a scenario weights updates, as a key of `_WEIGHTS`; None unless by `fedavg`."""
    if scenario.training.scheme != "fedavg":
        return None
    rules = () if scenario.combination is None else scenario.combination.rules
    # Only a rule's code shows whether it uses `round.row_counts`.
    if any(b".row_counts" in source for source in read_sources(rules).values()):
        return "rule"
    return scenario.weights


def measure_weights(run: StoppedRun) -> str | None:
    """Return how a run weights updates; see `find_weights`."""
    return find_weights(run.scenario)


def weight_rows(weights: str) -> Lines:
    """Yield the line on how updates are weighted."""
    yield Detail("weights", _WEIGHTS.get(weights, weights))
