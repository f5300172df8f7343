"""Measures what a final model reveals about withdrawn patients, against one trained without them.

For each seed the scenario runs without unlearning, with it, and as if the same patients had
withdrawn before round 1. One attack is tried on each final model. Differences are paired by seed.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import fmean
from typing import Final

import numpy as np

from tclearn.config.errors import DataMismatchError
from tclearn.config.faults import IgnoreConsent
from tclearn.config.rng import stream_seed
from tclearn.config.scenario import Scenario
from tclearn.config.schema.notices import Unlearn
from tclearn.fl.data import Samples
from tclearn.fl.data.timeline import NEVER, RecordSet, Timeline
from tclearn.fl.models.model_files import from_bytes
from tclearn.simulation.coalition.bootstrap import Coalition, bootstrap
from tclearn.simulation.coalition.learning.records.committed_data import CommittedData
from tclearn.studies.estimation.sides import compare
from tclearn.studies.execution.replication import learn_or_simulate
from tclearn.studies.statistics import mean_interval, t_quantile

from .membership_inference import attack_auc, patient_losses

CONFIDENCE: Final = 0.95
POWER: Final = 0.8
"""The probability with which the smallest detectable effect is found."""
KEPT, UNLEARNED, RETRAINED = "not unlearned", "unlearned", "retrained"


@dataclass(frozen=True, slots=True)
class AttackExcess:
    """How much higher the attack's AUC is than on the retrained model."""

    mean: float
    low: float
    high: float
    detectable: float
    """The smallest excess that these seeds would show with probability `POWER`."""

    @property
    def is_shown(self) -> bool:
        """Whether the whole interval is above zero."""
        return compare(self.mean, self.low, self.high, 0) == "above"


@dataclass(frozen=True, slots=True)
class AttackedModel:
    """The mean results of one variant of the final model: not unlearned, unlearned or retrained."""

    test_score: int
    """The mean score of the final model on T, in millionths."""
    auc: float
    excess: AttackExcess | None
    """The attack's advantage over the retrained model; None for that model, or without spread."""


@dataclass(frozen=True, slots=True)
class UnlearningResult:
    """The success of membership inference on the models with and without unlearning."""

    seeds: int
    patients: int
    """Withdrawn training patients, summed over the seeds."""
    models: Mapping[str, AttackedModel]


@dataclass(frozen=True, slots=True)
class _Attacked:
    test_score: int
    auc: float
    patients: int


def measure_unlearning(
    scenario: Scenario, seeds: int, progress: Callable[[str, int, int], None]
) -> UnlearningResult:
    """Attack the final models of a scenario, for at least two seeds.

    Raises:
        DataMismatchError: The scenario has no withdrawn training patients, no test set, or no
            classifier.
    """
    if scenario.learns_policy:
        raise DataMismatchError(
            ("validation", "score"), "the attack needs a classifier, not a policy"
        )

    results: dict[str, list[_Attacked]] = {}
    for number in range(seeds):
        progress("training and attacking", number, seeds)
        seed = stream_seed(scenario.seed, "unlearning", number)
        for name, attacked in _attacks(scenario.model_copy(update={"seed": seed})):
            results.setdefault(name, []).append(attacked)

    # Each seed is compared with its own retrained model, which never saw those patients.
    retrained_runs = results[RETRAINED]
    models = {
        name: AttackedModel(
            round(fmean(run.test_score for run in runs)),
            fmean(run.auc for run in runs),
            estimate_excess(
                [one.auc - other.auc for one, other in zip(runs, retrained_runs, strict=True)]
            ),
        )
        for name, runs in results.items()
    }
    return UnlearningResult(seeds, sum(retrained.patients for retrained in retrained_runs), models)


def estimate_excess(differences: Sequence[float]) -> AttackExcess | None:
    """Student's interval of paired differences; None if they do not vary."""
    interval = mean_interval(differences, CONFIDENCE)
    if interval is None:
        return None
    mean = fmean(differences)
    degrees = len(differences) - 1
    # An effect is found that often if it exceeds the radius by the one-sided quantile of `POWER`.
    factor = 1 + t_quantile(degrees, 2 * POWER - 1) / t_quantile(degrees, CONFIDENCE)
    return AttackExcess(mean, interval.low, interval.high, factor * (interval.high - mean))


def _attacks(scenario: Scenario) -> Iterator[tuple[str, _Attacked]]:
    coalition = bootstrap(scenario)
    if coalition.data is None or not scenario.withdraw:
        raise DataMismatchError(("withdraw",), "missing; add one such as [{patients: 10 %}]")
    timeline = coalition.data.timeline
    targets = _targets(timeline)
    notices = tuple(notice for notice in scenario.notices if not isinstance(notice, Unlearn))
    with_notices = scenario.model_copy(update={"notices": notices})
    yield KEPT, _attack(with_notices, coalition, *targets)
    if notices != scenario.notices:
        yield UNLEARNED, _attack(scenario, coalition, *targets)
    faults = tuple(fault for fault in scenario.faults if not isinstance(fault, IgnoreConsent))
    data = CommittedData(_never_seen(timeline), scenario.hospitals, scenario.seed)
    honest = with_notices.model_copy(update={"faults": faults})
    yield RETRAINED, _attack(honest, replace(coalition, data=data), *targets)


def _targets(timeline: Timeline) -> tuple[Sequence[Samples], Samples]:
    """Return the attack's members and non-members.

    Members are the rows that could be trained on before their withdrawal. Non-members are test rows
    of the same data blocks.
    """
    withdrawn = []
    blocks = set()
    for records in timeline.train:
        rows = [
            row
            for row in np.flatnonzero(
                (records.withdrawn_from > 1) & (records.withdrawn_from < NEVER)
            )
            # A later block is committed in one round, and trained on from the next.
            if records.blocks[row]
            < timeline.available(max(1, int(records.withdrawn_from[row]) - 2))
        ]
        if rows:
            withdrawn.append(records.samples.take(np.array(rows)))
            blocks.update(records.blocks[rows].tolist())
    if not withdrawn:
        what = "with one of the seeds, no withdrawn patient was ever trained on"
        raise DataMismatchError(("withdraw",), f"{what}; withdraw more patients, or later")
    test = timeline.test_set
    unseen = np.flatnonzero(np.isin(test.blocks, list(blocks)) & (test.withdrawn_from == NEVER))
    if not len(unseen):
        raise DataMismatchError(
            ("data", "test_fraction"), "the attack needs unseen patients; raise it"
        )
    return withdrawn, test.samples.take(unseen)


def _never_seen(timeline: Timeline) -> Timeline:
    """Return a copy of a timeline in which all withdrawals happen before round 1."""

    def early(records: RecordSet) -> RecordSet:
        return replace(records, withdrawn_from=np.where(records.withdrawn_from < NEVER, 1, NEVER))

    train = tuple(map(early, timeline.train))
    local = tuple(map(early, timeline.local))
    return replace(timeline, train=train, local=local, global_set=early(timeline.global_set))


def _attack(
    scenario: Scenario, coalition: Coalition, withdrawn: Sequence[Samples], unseen: Samples
) -> _Attacked:
    outcome, _ = learn_or_simulate(scenario, coalition)
    spec = coalition.plan.model
    weights = from_bytes(spec, outcome.model)
    members = np.concatenate([patient_losses(spec, weights, samples) for samples in withdrawn])
    auc = attack_auc(members, patient_losses(spec, weights, unseen))
    return _Attacked(outcome.on_test.coalition if outcome.on_test else 0, auc, len(members))
