"""The part of a run's summary on how much each update counts in an average."""

from .part import Detail, Lines, StoppedRun

_WEIGHTS = {
    "rows": "each update counts by the rows that its author claims",
    "equal": "all updates count the same, whatever rows their authors claim",
}


def measure_weights(run: StoppedRun) -> str | None:
    """Return how a run weights updates, ``rows`` or ``equal``; None unless it uses `fedavg`."""
    return run.scenario.weights if run.scenario.training.scheme == "fedavg" else None


def weight_rows(weights: str) -> Lines:
    """Yield the line on how updates are weighted."""
    yield Detail("weights", _WEIGHTS.get(weights, weights))
