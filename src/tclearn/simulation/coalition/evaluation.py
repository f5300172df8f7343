"""Scores on the test set T, of the coalition's model and of the baselines.

An observer measures this. No hospital has T, and nothing of it is in a message or a ledger.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from tclearn.config.scenario import Scenario
from tclearn.fl.attacks.attack import Target
from tclearn.fl.defences.certified_robustness import attack_radius, certified_share
from tclearn.fl.evaluation.performance import Evaluation, Metric, evaluate_rows
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import Weights
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.tasks import Tallies
from tclearn.ledger.format.selection import count_tolerated

from .backdoors import list_planted, measure_triggers
from .baselines import (
    BaselineScores,
    LoneScores,
    ScoredBaselines,
    measure_baselines,
    score_run_baselines,
)
from .bootstrap import Coalition
from .held_out import score_held_out
from .sites import assign_to_sites, list_sites
from .workers import NO_WORKERS, Workers


@dataclass(frozen=True, slots=True)
class HeldOutScores:
    """Scores on T, in millionths."""

    coalition: int
    """The score of the last accepted model."""
    recalls: Mapping[str, int]
    """The last model's recall (for a policy, expected outcome) by class; empty without classes."""
    triggers: Mapping[Target, int]
    """For each trigger, the share of the targeted patients who get the attacker's class."""
    triggers_at_cut_off: Mapping[Target, int]
    """The shares of `triggers` at the model's cut-off; empty if it has no cut-off."""
    certified: Mapping[int, int]
    """By number of attackers, the share of patients who are classified correctly whatever these
    attackers submit in the last round. Only for linear classifiers with norm proofs."""
    without: Mapping[str, int]
    """The baselines, which train on the shared validation set G alone (`global`), at each hospital
    alone (`local`, their mean), and on pooled data (`pooled`). Empty with `baselines: none`, and
    after an interruption."""
    tallies: Tallies = field(compare=False, repr=False)
    """The per-row values from which the last accepted model's `quality_score` is computed."""
    baselines: ScoredBaselines | None = field(default=None, compare=False, repr=False)
    """The results of each baseline's models; None if the scores came from the cache."""
    rows: Evaluation | None = field(default=None, compare=False, repr=False)
    """The results of the last accepted model on each row; None for a policy."""
    site_gains: Mapping[str, int] = field(default_factory=dict)
    """How much better the last model scores than each kind of local model (`sites.OWN_MODELS`), on
    each site's own test patients."""
    failures: Mapping[str, str] = field(default_factory=dict)
    """The reason for each baseline that is left out."""
    alone: Mapping[int, LoneScores] = field(default_factory=dict)
    """By position in the scenario, the scores of each hospital that has trained alone."""

    @property
    def triggered(self) -> int | None:
        """The success rate of the most effective backdoor trigger; None without a backdoor."""
        return max(self.triggers.values(), default=None)

    def describe_failures(self) -> list[str]:
        """Return a message for each baseline that is left out."""
        return [
            f"the baseline '{name}' failed, and is left out: {reason}"
            for name, reason in sorted(self.failures.items())
        ]


def evaluate_on_test(
    scenario: Scenario,
    coalition: Coalition,
    file: bytes,
    updates: int = 0,
    workers: Workers = NO_WORKERS,
    *,
    is_interrupted: bool = False,
) -> HeldOutScores | None:
    """Evaluate the last model, an aggregate of `updates` updates, on T; None without T."""
    if not len(coalition.cohort.test_set):
        return None
    plan = coalition.plan
    weights = from_bytes(plan.model, file)
    scored = score_held_out(coalition, weights)
    reported = plan.reported_score
    baseline_scores = BaselineScores()
    baselines = None
    if not is_interrupted:  # they would train for all planned rounds, while the user waits
        baseline_scores, baselines = measure_baselines(scenario, coalition, workers)
    sites = list_sites(scenario, coalition) if baseline_scores.at_sites else []
    joint_ppm = assign_to_sites(coalition, sites, [scored.rows] * len(sites)).score(reported)
    site_gains = {
        name: joint_ppm - own_ppm
        for name, own_ppm in baseline_scores.at_sites.items()
        if joint_ppm is not None and own_ppm is not None
    }
    return HeldOutScores(
        coalition=scored.score_ppm,
        recalls=scored.recalls,
        triggers=scored.triggers,
        triggers_at_cut_off=scored.triggers_at_cut_off,
        certified=_certify(coalition, weights, updates),
        without=baseline_scores.on_all,
        tallies=scored.tallies,
        baselines=baselines,
        rows=scored.rows,
        site_gains=site_gains,
        failures=baseline_scores.failures,
        alone=baseline_scores.alone,
    )


def with_baseline_models(
    on_test: HeldOutScores, scenario: Scenario, coalition: Coalition, workers: Workers
) -> HeldOutScores:
    """Add the results of each baseline's models, if the cache gave only their mean scores."""
    if on_test.baselines is not None:
        return on_test
    return replace(on_test, baselines=score_run_baselines(scenario, coalition, workers))


def score_on_test(coalition: Coalition, weights: Weights) -> int:
    """The score of a model on T, in millionths."""
    plan, test_set = coalition.plan, coalition.cohort.test_set
    if offset := plan.fit_risk_offset(weights):
        metric = Metric(plan.reported_score, plan.reported_score)
        return evaluate_rows(plan.model, weights, test_set, [metric], offset).score_all(metric)
    return evaluate(plan.model, weights, test_set, plan.reported_score)


def trigger_success(coalition: Coalition, weights: Weights) -> int | None:
    """The success of the attackers' best trigger on T, in millionths; None without a backdoor."""
    rates = measure_triggers(coalition, weights, list_planted(coalition))
    return max(rates.values(), default=None)


def _certify(coalition: Coalition, weights: Weights, updates: int) -> Mapping[int, int]:
    plan, norm = coalition.plan, coalition.plan.norm
    is_linear_classifier = plan.model.is_linear and plan.model.task.has_classes
    if norm is None or not is_linear_classifier or not updates:
        return {}
    if any(setting is not None for setting in (plan.server, plan.combination, plan.guide)):
        return {}  # it holds only if the plain mean is added to the model
    bound, test_set = norm.quantizer.bound / norm.quantizer.scale, coalition.cohort.test_set
    return {
        faulty: certified_share(
            plan.model, weights, test_set, attack_radius(bound, updates, faulty)
        )
        for faulty in range(1, count_tolerated(updates) + 1)
    }
