"""The baselines of a run that learns a dosing policy."""

from dataclasses import dataclass

from tclearn.formatting.humanize import percent

from .part import Lines, StoppedRun


@dataclass(frozen=True, slots=True, kw_only=True)
class DosingBaselines:
    """Mean returns on the test set, in millionths.

    A group consists of the patients with the same best fixed dose.
    """

    usual: int
    """The return of the usual schedule: 2 Gy in every week."""
    best: int
    """The return of the best possible schedule for each patient."""
    worst_group: str
    """The group with the lowest return under the learned policy."""
    worst_learned: int
    """The worst group's return under the learned policy."""
    worst_usual: int
    """The worst group's return with 2 Gy in every week."""
    worst_best: int
    """The worst group's best possible return."""


def measure_dosing(run: StoppedRun) -> DosingBaselines | None:
    """Measure the baselines of a dosing policy on T; None for other tasks, or without T."""
    on_test = run.outcome.on_test
    if not run.coalition.plan.model.task.is_policy or on_test is None or not on_test.recalls:
        return None
    from tclearn.fl.planning.baselines import best_returns, usual_returns

    cohort = run.coalition.cohort
    learned = on_test.recalls  # for a policy, these are the returns of the groups
    patients, group = cohort.test_set, min(learned, key=learned.__getitem__)
    usual, best = (
        1e6 * returns_of(patients.features) for returns_of in (usual_returns, best_returns)
    )
    rows = patients.labels == cohort.class_names.index(group)
    return DosingBaselines(
        usual=int(usual.mean()),
        best=int(best.mean()),
        worst_group=group,
        worst_learned=learned[group],
        worst_usual=int(usual[rows].mean()),
        worst_best=int(best[rows].mean()),
    )


def dosing_rows(baselines: DosingBaselines) -> Lines:
    """Yield the lines on the baselines of a dosing policy, and on the group that fares worst."""
    yield "yardsticks", _format_baselines(baselines.usual, baselines.best)
    learned = f"group {baselines.worst_group}: {percent(baselines.worst_learned)}"
    yield (
        "worst off",
        f"{learned} ({_format_baselines(baselines.worst_usual, baselines.worst_best)})",
    )


def _format_baselines(usual: int, best: int) -> str:
    return f"always 2 Gy {percent(usual)}, best possible schedule {percent(best)}"
