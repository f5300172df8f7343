"""The part of a run's summary on how much each update counts in an average."""

from .part import Detail, Lines, StoppedRun

_WEIGHTS = {
    "rows": "each update is weighted by the number of rows that its hospital claims",
    "equal": "all updates have equal weight, unless a custom rule weights them",
}


def measure_weights(run: StoppedRun) -> str | None:
    """Return how a run weights updates, ``rows`` or ``equal``; None unless it uses `fedavg`."""
    return run.scenario.weights if run.scenario.training.scheme == "fedavg" else None


def weight_rows(weights: str) -> Lines:
    """Yield the line on how updates are weighted."""
    yield Detail("weights", _WEIGHTS.get(weights, weights))
