"""The parts of a run's summary on its final model's scores on the test set T."""

from collections.abc import Mapping

from tclearn.formatting.humanize import percent

from .part import Detail, Lines, StoppedRun

BASELINE_NAMES = {
    "global": "G alone",
    "local": "hospital alone",
    "local_with_global": "local plus shared",
    "pooled": "pooled",
}
"""What every output calls each baseline, by its key."""
GUIDED_BASELINE_NAMES = BASELINE_NAMES | {
    "global": "public rows alone",
    "local_with_global": "local plus public rows",
}
"""The names of the baselines in a run with a guide, where they also train on the root set."""


def measure_scores(run: StoppedRun) -> Mapping[str, int] | None:
    """Return the scores on T of the coalition's model and of the baselines; None without T."""
    on_test = run.outcome.on_test
    return None if on_test is None else {"coalition": on_test.coalition, **on_test.without}


def name_score(run: StoppedRun) -> str | None:
    """Return the name of the score on T; None for an accuracy or the return of a policy."""
    plan = run.coalition.plan
    name = plan.reported_score
    return None if name.endswith("accuracy") or plan.model.task.is_policy else name


def measure_recalls(run: StoppedRun) -> Mapping[str, int] | None:
    """Return the model's recall of each class on T; None without T."""
    on_test = run.outcome.on_test
    return None if on_test is None else dict(on_test.recalls)


def score_rows(
    scores: Mapping[str, int] | None,
    name: str | None,
    recalls: Mapping[str, int] | None,
    *,
    is_guided: bool = False,
    has_sites: bool = False,
) -> Lines:
    """Yield the lines with the scores on T of the coalition's model and of the baselines."""
    if scores is None:
        return
    texts = {model: percent(score) for model, score in scores.items()}
    if name == "auroc":
        recalls = None  # they cut at one half, which the risk of a rare outcome seldom reaches
    classes = (f"recall of {label}: {percent(recall)}" for label, recall in (recalls or {}).items())
    details = ", ".join(filter(None, (name, *classes)))
    yield Detail("on T", f"{texts.get('coalition', '-')} ({details})")
    names = GUIDED_BASELINE_NAMES if is_guided else BASELINE_NAMES
    baselines = (f"{data} {texts[key]}" for key, data in names.items() if key in texts)
    patients = "on the patients of all sites: " if has_sites else ""
    yield Detail("baselines", patients + (", ".join(baselines) or "not trained"))


def measure_certified(run: StoppedRun) -> Mapping[str, int] | None:
    """Return the certified test accuracy for each number of attackers; None if there is none.

    It is the share of T that stays correct whatever these attackers send in the last round.
    """
    on_test = run.outcome.on_test
    if on_test is None or not on_test.certified:
        return None
    return {str(count): share for count, share in on_test.certified.items()}


def certified_rows(certified: Mapping[str, int]) -> Lines:
    """Yield a line for each number of attackers, with the share of T that they cannot change."""
    for count, share in certified.items():
        if percent(share) == percent(0):
            continue  # a lower bound of zero says nothing
        attackers = "1 attacker" if count == "1" else f"{count} attackers"
        claim = f"{attackers} in the last round could not push the test accuracy below"
        yield "certified", f"{claim} {percent(share)}"
