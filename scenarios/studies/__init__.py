"""Many runs: cells of axes, replications, what is estimated from them and what theory says."""

__all__ = [
    "axes",
    "bounds",
    "calibration",
    "cell",
    "coordinate",
    "errors",
    "facts",
    "family",
    "measures",
    "plan",
    "reproducing",
    "results",
    "running",
    "schema",
    "source",
    "statistics",
    "stopping",
    "store",
    "task",
    "work",
]
