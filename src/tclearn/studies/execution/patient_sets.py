"""Records what confidence intervals need to know of the test set T and the validation set G.

They are stored in each replication's row, and read by `estimation.means`.
"""

from collections.abc import Mapping, Sequence
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from tclearn.config.rng import stream
from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import Digest
from tclearn.fl.data import Cohort, Samples
from tclearn.fl.evaluation.performance import Evaluation, Metric
from tclearn.fl.evaluation.scoring import Score
from tclearn.simulation.coalition.baselines import digest_baseline_inputs, score_run_baselines
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.evaluation import HeldOutScores
from tclearn.simulation.coalition.sites import assign_own_models, assign_to_sites, list_sites
from tclearn.simulation.coalition.workers import NO_WORKERS

from ..results_schema import Origin, PatientSet

GROUPS_MAX: Final = 40
"""The most groups of a jackknife; more could narrow a 95 % interval by only 3 %."""

_Scores: TypeAlias = list[int | None]
"""A score recomputed with each group of patients left out; None where it is then undefined."""
_Subsets: TypeAlias = Sequence[NDArray[np.intp]]

_SITE_GAINS: Final = {"own_with_global": "site_gain", "own": "site_gain_alone"}

_BASELINES: Final[dict[Digest, Mapping[str, _Scores]]] = {}
"""The cached jackknife scores of baselines, which cells share; the simulator keeps only means."""
_BASELINES_SIZE_MAX: Final = 1000


def describe_sets(scenario: Scenario, cohort: Cohort) -> dict[str, PatientSet]:
    """Return the origin and the size of G, and of T if there is one."""
    public = {"G": cohort.global_set, "T": cohort.test_set}
    private = [part for share in cohort.shares for part in (share.train, share.local)]
    total = sum(map(count_patients, (*public.values(), cohort.root_set, *private)))
    sets = {}
    for name, samples in public.items():
        origin: Origin = "given" if name in cohort.given_sets else "split"
        if count := count_patients(samples):
            sets[name] = PatientSet(
                origin="generated" if scenario.data.redraw else origin,
                patients=count,
                other_patients=total - count,
            )
    return sets


def count_patients(samples: Samples, rows: NDArray[np.intp] | slice = slice(None)) -> int:
    """Count the patients in some rows of a set; a patient may have several rows."""
    return len(np.unique(_identify_patients(samples)[rows]))


def count_class_patients(samples: Samples) -> list[int]:
    """Count the patients of each class that occurs in a set."""
    labels = samples.labels
    return [count_patients(samples, np.flatnonzero(labels == label)) for label in np.unique(labels)]


def _identify_patients(samples: Samples) -> NDArray[np.int64]:
    return np.arange(len(samples)) if samples.patients is None else samples.patients


def leave_out_groups(patients: NDArray[np.int64]) -> _Subsets:
    """Divide patients into groups, and return the rows that remain without each group."""
    distinct, of_rows = np.unique(patients, return_inverse=True)
    count = min(GROUPS_MAX, len(distinct))
    # All seeds and cells must leave out the same patients, so the run's seed is not used.
    groups = stream(0, "jackknife").permutation(len(distinct))[of_rows] % count
    return [np.flatnonzero(groups != group) for group in range(count)]


def jackknife_test_set(
    scenario: Scenario, coalition: Coalition, on_test: HeldOutScores, reported: Score
) -> dict[str, _Scores]:
    """Return jackknife scores by measure: the test scores with each patient group left out."""
    model = on_test.rows
    if model is None:
        return {}

    subsets = leave_out_groups(_identify_patients(model.samples))
    scores = {"test_score": _score_subsets([model], reported, subsets)}
    if "auroc" in model.tallies:
        scores["test_auroc"] = _score_subsets([model], "auroc", subsets)
    if on_test.recalls:
        scores["test_recall"] = [_find_lowest_recall(model, rows) for rows in subsets]
    if on_test.without:
        scores |= _jackknife_baselines(scenario, coalition, on_test, reported, subsets)

    # A gain is taken within each subset, so that the error which both scores share cancels.
    if alone := scores.get("test_local_with_global"):
        scores["test_gain"] = _subtract(scores["test_score"], alone)
    if scores.keys() & _SITE_GAINS:
        sites = list_sites(scenario, coalition)
        joint = assign_to_sites(coalition, sites, [model] * len(sites))
        at_sites = [joint.score(reported, rows) for rows in subsets]
        for own, measure in _SITE_GAINS.items():
            if own in scores:
                scores[measure] = _subtract(at_sites, scores.pop(own))
    return scores


def _subtract(scores: _Scores, others: _Scores) -> _Scores:
    pairs = zip(scores, others, strict=True)
    return [None if score is None or other is None else score - other for score, other in pairs]


def _jackknife_baselines(
    scenario: Scenario,
    coalition: Coalition,
    on_test: HeldOutScores,
    reported: Score,
    subsets: _Subsets,
) -> Mapping[str, _Scores]:
    key = digest_baseline_inputs(scenario, coalition, reported)
    if on_test.baselines is None and key in _BASELINES:
        return _BASELINES[key]
    baselines = on_test.baselines or score_run_baselines(scenario, coalition, NO_WORKERS)
    if len(_BASELINES) >= _BASELINES_SIZE_MAX:
        _BASELINES.clear()
    scores = {
        f"test_{name}": _score_subsets([e.rows for e in models if e.rows], reported, subsets)
        for name, models in baselines.items()
    }
    own_models = assign_own_models(coalition, list_sites(scenario, coalition), baselines)
    for name, assignment in own_models.items():
        scores[name] = [assignment.score(reported, rows) for rows in subsets]
    _BASELINES[key] = scores
    return scores


def _score_subsets(models: Sequence[Evaluation], score: Score, subsets: _Subsets) -> _Scores:
    """The mean score of some models on each subset of T."""
    metric = Metric(score, score)
    means: _Scores = []
    for rows in subsets:
        scores = [value for model in models if (value := model.score(metric, rows)) is not None]
        means.append(sum(scores) // len(scores) if scores else None)
    return means


def _find_lowest_recall(model: Evaluation, rows: NDArray[np.intp]) -> int | None:
    labels = np.unique(model.samples.labels).tolist()
    recalls = (model.score(Metric("recall", "accuracy", label), rows) for label in labels)
    return min((recall for recall in recalls if recall is not None), default=None)
