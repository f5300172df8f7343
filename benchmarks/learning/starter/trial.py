"""Compares the run of one starter with references that are fitted to the same rows."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np
import pandas as pd

from tclearn.fl.data import Dataset
from tclearn.loading.data import cohort_seed, divide_dataset, load_dataset
from tclearn.simulation.coalition.sites import OWN_MODELS, list_sites

from .reference import Array, Reference, encode_features
from .running import StarterRun, read_predictions

_METRICS: Final = {"classification": "auroc", "regression": "r2", "survival": "c-index"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Trial:
    """The figures of one run. Scores, skills and risks are percentages on T."""

    row_count: int
    hospital_count: int
    round_count: int
    rejected_count: int
    metric: str
    score: float
    """That of the coalition."""
    leads: dict[str, float]
    """The points by which the coalition and each baseline beat their references."""
    brier_skill: float
    """That of the coalition; NaN without classes."""
    reference_brier_skill: float
    mean_risk: float
    """Of the rarest class; NaN without classes."""
    observed_rate: float
    says_pooling_is_better: bool
    says_gains: bool
    is_false_gain: bool
    """Whether it says so although the references of the lone sites do at least as well."""


def judge_run(run: StarterRun, file: Path, *, compares_own_models: bool = False) -> Trial:
    """Compare the run of a starter with the references for its table.

    Args:
        compares_own_models: Whether each site's own models get references too, which takes long.
    """
    scenario = run.scenario
    dataset = load_dataset(scenario, cohort_seed(scenario))
    if dataset.dropped_rows or (dataset.sites is not None and not run.gain.sites):
        raise SystemExit("the starter did not keep the sites and rows of the table")
    division = divide_dataset(scenario, dataset, cohort_seed(scenario))
    public, test = division.global_rows, division.test_rows
    private = np.setdiff1d(np.arange(len(dataset)), [*public, *test])
    reference = _make_reference(file, dataset)
    metric = _METRICS[scenario.task]

    # The reference scores all predictions, so that no figure rests on tclearn's own scoring.
    predictions = read_predictions(run, "coalition")[0]
    pooled_predictions = reference.predict(private, test)
    score = reference.score(metric, predictions, test)
    pooled = reference.score(metric, pooled_predictions, test)
    leads = {
        "coalition": score - pooled,
        "pooled": reference.score(metric, read_predictions(run, "pooled")[0], test) - pooled,
    }
    if compares_own_models and run.gain.sites:
        for key, baseline in OWN_MODELS.items():
            own = read_predictions(run, baseline)
            leads[key] = _compare_at_sites(run, reference, metric, own, with_global=key != "own")

    says_gains = run.gain.total.joining.answer == "gains"
    is_false_gain = False
    if says_gains and run.gain.sites:
        # The R² of a small site has no bound, so the sites are compared by their errors.
        reported = "squared error" if metric == "r2" else run.gain.metric
        joint = [predictions] * len(run.gain.sites)
        is_false_gain = _compare_at_sites(run, reference, reported, joint) <= 0

    mean_risk = observed_rate = brier_skill = reference_brier_skill = math.nan
    if dataset.targets is None:
        rarest = np.bincount(dataset.labels).argmin()
        mean_risk = 100 * float(predictions[:, rarest].mean())
        observed_rate = 100 * float(np.mean(dataset.labels[test] == rarest))
        brier_skill = reference.score("brier skill", predictions, test)
        reference_brier_skill = reference.score("brier skill", pooled_predictions, test)
    return Trial(
        row_count=len(dataset),
        hospital_count=len(scenario.hospitals),
        round_count=scenario.rounds,
        rejected_count=run.outcome.rejected_count,
        metric=metric,
        score=score,
        leads=leads,
        brier_skill=brier_skill,
        reference_brier_skill=reference_brier_skill,
        mean_risk=mean_risk,
        observed_rate=observed_rate,
        says_pooling_is_better=any(run.warn_of_pooling()),
        says_gains=says_gains,
        is_false_gain=is_false_gain,
    )


def _compare_at_sites(
    run: StarterRun,
    reference: Reference,
    metric: str,
    predictions: Sequence[Array],
    *,
    with_global: bool = False,
) -> float:
    """Return the mean lead of one model for each site over that site's reference.

    Args:
        predictions: Those of each site's model on all of T; the site's own patients count.
        with_global: Whether the references also train on the other sites' rows of G.
    """
    cohort = run.coalition.cohort
    sites, test = np.asarray(cohort.sites), np.asarray(cohort.test_set.source_rows)
    known = np.setdiff1d(np.arange(len(sites)), test)
    leads, sizes = [], []
    for site, own in zip(list_sites(run.scenario, run.coalition), predictions, strict=True):
        rows = test[site.test_rows]
        if not len(rows):
            continue
        training_rows = known[sites[known] == sites[rows[0]]]
        if with_global:
            training_rows = np.union1d(training_rows, np.asarray(cohort.global_set.source_rows))
        expected = reference.predict(training_rows, rows)
        leads.append(reference.lead(metric, own[site.test_rows], expected, rows))
        sizes.append(len(rows))
    return _average(leads, sizes)


def _make_reference(file: Path, dataset: Dataset) -> Reference:
    """Read the columns that the starter uses once more, with pandas."""
    names = list(dataset.feature_names)
    categories = [names[column] for column in dataset.categories]
    features = encode_features(pd.read_csv(file)[names], categories)
    truth = dataset.labels if dataset.targets is None else dataset.targets
    return Reference(dataset.task.name, features, truth)


def _average(scores: Sequence[float], sizes: Sequence[int]) -> float:
    """Return the weighted mean of the scores that are defined."""
    is_defined = pd.notna(np.array(scores))
    return float(np.average(np.array(scores)[is_defined], weights=np.array(sizes)[is_defined]))
