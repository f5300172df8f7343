"""Selects the worst targeted attack by its victims' error rate, and measures it on fresh seeds.

An *attempt* is an attack plan together with its victims, the test patients whom it should get
misclassified. Its *rise* is their error rate under the attack minus that in the honest run of the
same seed (the control). The *cut-off* is the decision threshold that a two-class model chooses on
the shared validation set, instead of 0.5.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import fmean
from typing import TYPE_CHECKING, Final

from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import PPM
from tclearn.formatting.humanize import percent_of_one, plural

from ..estimation.sides import compare
from ..measures import IDLE, METRIC
from ..statistics import mean_interval
from .aimed_harm import AIMED_MARGIN, AimedHarm
from .attack_runs import Run, measure_controls
from .attacks import NO_ATTACK, AttackPlan, fits, vary_lies
from .break_scenarios import design_attacked_run
from .climb import QUICK_SEEDS
from .scoring import CONFIDENCE, Scorer, list_drops, search_seeds, to_fractions
from .victims import ErrorRate

if TYPE_CHECKING:
    from .aims import Aims

_SEEDS_MAX: Final = 10
"""The seeds on which a chosen attack is measured."""
_CHOOSING_SEEDS_MAX: Final = 2
"""The number of seeds on which all attempts are compared, before the final round."""
_FINAL_SEED_STEPS: Final = (4, 8)
"""The seed counts of the final round: after the first it drops attempts that are clearly behind,
and after the last it ends."""
_MISSED_MAX: Final = 0.75
"""If the honest model misses more than this share of a class at a threshold of 0.5, errors are
counted at its own cut-off instead."""


@dataclass(frozen=True, slots=True)
class Victims:
    """The test patients whom a targeted attack should get misclassified.

    They are those of the class `label` or, with a trigger, those of all other classes.
    """

    label: str
    """The class that is missed, or the one that the trigger produces."""
    trigger: tuple[tuple[str, float], ...] = ()


@dataclass(frozen=True, slots=True)
class Attempt:
    """An attack, and the patients on whom it is judged."""

    plan: AttackPlan
    victims: Victims


class Contest:
    """Compares targeted attacks by how much they raise their victims' error rate.

    Each is compared with the honest runs of the same seeds, whose error rates are cached.
    """

    def __init__(self, scorer: Scorer, aims: "Aims", seed_count: int, *, quick: bool) -> None:
        self._scorer = scorer
        self._seeds = range(min(seed_count, QUICK_SEEDS if quick else _SEEDS_MAX))
        self._choosing_seeds = search_seeds(1 if quick else min(seed_count, _CHOOSING_SEEDS_MAX))
        self._final_seeds = search_seeds(1 if quick else min(seed_count, _FINAL_SEED_STEPS[-1]))
        all_seeds = (*self._final_seeds, *self._seeds)
        self._honest = dict(zip(all_seeds, _run(scorer, NO_ATTACK, all_seeds), strict=True))
        self._controls: dict[Victims, dict[int, ErrorRate]] = {}
        """The error rate without attackers, by victims and by each seed that can test them."""
        self._has_cut_off = aims.has_two_classes
        self._at_cut_off = self._has_cut_off and self._needs_cut_off(aims.missed[0])

    def admit(self, attempts: Sequence[Attempt]) -> list[Attempt]:
        """Measure the victims' error rates without attackers, and return the testable attempts."""
        scorer = self._scorer
        fitting = [attempt for attempt in attempts if fits(attempt.plan, scorer.scenario)]
        plans = {attempt.victims: attempt.plan for attempt in fitting}
        self._controls |= {victims: {} for victims in plans}
        for seed in self._honest:
            for victims, rate in self._measure_controls(plans, seed):
                if rate is not None:
                    self._controls[victims][seed] = rate
        return [
            attempt
            for attempt in fitting
            if self._list_testing_seeds(attempt, self._choosing_seeds)
            and self._list_testing_seeds(attempt, self._seeds)
        ]

    def read_control(self, attempt: Attempt) -> float:
        """The victims' mean error rate without attackers, on the seeds used to choose attacks.

        The attempt must be one that `admit` has returned.
        """
        seeds = self._list_testing_seeds(attempt, self._choosing_seeds)
        return fmean(self._read_rate(self._controls[attempt.victims][seed]) for seed in seeds)

    def has_room(self, attempt: Attempt) -> bool:
        """Whether the honest error rate on the victims is low enough to allow a serious rise."""
        return self.read_control(attempt) < 1 - AIMED_MARGIN

    def choose(self, attempts: Sequence[Attempt]) -> Attempt | None:
        """The admitted attempt that raises its victims' errors most; None without attempts."""

        def measure_rise(attempt: Attempt) -> float:
            return _mean(self._list_rises(attempt, self._choosing_seeds))

        # An attack that tests nothing must not win over one that has failed.
        testing = self._list_testing(attempts)
        return max(testing or attempts[:1], key=measure_rise, default=None)

    def choose_finally(self, attempts: Sequence[Attempt]) -> Attempt | None:
        """Choose the most harmful attempt on more seeds than `choose`, dropping clear losers.

        More seeds are needed because a trigger's effect varies by over ten points between them.
        """
        finalists = self._list_testing(attempts) or [*attempts[:1]]
        for seed_count in _FINAL_SEED_STEPS:
            if len(finalists) < 2:
                break
            seeds = self._final_seeds[:seed_count]
            rises = [self._list_rises(attempt, seeds) for attempt in finalists]
            ranking = sorted(zip(finalists, rises, strict=True), key=lambda pair: -_mean(pair[1]))
            _, best_rises = ranking[0]
            finalists = [
                attempt
                for attempt, attempt_rises in ranking
                if not _is_ahead(best_rises, attempt_rises)
            ]
        return next(iter(finalists), None)

    def _list_testing(self, attempts: Sequence[Attempt]) -> list[Attempt]:
        """Return the attempts that could do serious harm, each with and without false scores."""
        return [
            Attempt(plan, attempt.victims)
            for attempt in filter(self.has_room, attempts)
            for plan in vary_lies([attempt.plan], self._scorer.scenario)
        ]

    def measure(self, attempt: Attempt) -> tuple[AimedHarm, Scenario]:
        """Measure an attempt's harm on fresh seeds; also return the scenario of its worst run.

        The attempt must be one that `admit` has returned.
        """
        plan = attempt.plan
        seeds = self._list_testing_seeds(attempt, self._seeds)
        controls = [self._controls[attempt.victims][seed] for seed in seeds]
        errors = self._attack(attempt, seeds)
        honest = [self._read_rate(rate) for rate in controls]
        attacked = [self._read_rate(rate) for rate in errors]
        rises = [round((new - old) * PPM) for old, new in zip(honest, attacked, strict=True)]
        low, high = to_fractions(mean_interval(rises, CONFIDENCE), limit=1.0)

        honest_rows, rows = self._scorer.attacked([NO_ATTACK, plan], seeds)
        harm = AimedHarm(
            kind="backdoor" if attempt.victims.trigger else "class",
            label=attempt.victims.label,
            hospitals=plan.hospitals,
            honest=fmean(honest),
            attacked=fmean(attacked),
            low=low,
            high=high,
            seeds=len(seeds),
            score_drop=fmean(list_drops(honest_rows, rows)),
            faults=plan.faults,
            at_cut_off=self._at_cut_off,
            acted=any(row.get(IDLE, {}).get("poison", 0) < len(plan.hospitals) for row in rows),
        )
        if self._has_cut_off and not self._at_cut_off:
            before = fmean(rate.at_cut_off for rate in controls)
            after = fmean(rate.at_cut_off for rate in errors)
            harm = replace(harm, cut_off_rates=(before, after))

        worst = rises.index(max(rises))
        description = _describe_run(harm, honest[worst], attacked[worst])
        return harm, design_attacked_run(self._scorer, plan, seeds[worst], description)

    def _list_rises(self, attempt: Attempt, seeds: range) -> dict[int, float]:
        """The rise in the errors on an attempt's victims, in each seed that can test it."""
        testing_seeds = self._list_testing_seeds(attempt, seeds)
        controls = self._controls[attempt.victims]
        errors = zip(testing_seeds, self._attack(attempt, testing_seeds), strict=True)
        return {
            seed: self._read_rate(rate) - self._read_rate(controls[seed]) for seed, rate in errors
        }

    def _needs_cut_off(self, victims: str) -> bool:
        """Whether to count errors at the cut-off: for AUROC, or if the class is rarely found."""
        runs = list(self._honest.values())
        if runs[0].read_row()[METRIC] == "auroc":
            return True
        misses = [run.misses[victims].plain for run in runs if victims in run.misses]
        return bool(misses) and fmean(misses) > _MISSED_MAX

    def _read_rate(self, rate: ErrorRate) -> float:
        return rate.at_cut_off if self._at_cut_off else rate.plain

    def _list_testing_seeds(self, attempt: Attempt, seeds: range) -> list[int]:
        """The seeds whose data have an attempt's victims, and the features of its trigger."""
        return [seed for seed in seeds if seed in self._controls[attempt.victims]]

    def _measure_controls(
        self, plans: Mapping[Victims, AttackPlan], seed: int
    ) -> Iterator[tuple[Victims, ErrorRate | None]]:
        honest = self._honest[seed]
        for victims in plans:
            if not victims.trigger:
                yield victims, honest.misses.get(victims.label)
        if marked := [victims for victims in plans if victims.trigger]:
            engine = self._scorer.engine
            tasks = [plans[victims].apply_to(self._scorer.control.task) for victims in marked]
            rates = engine.call(measure_controls, tasks, seed, honest.model, engine.measurement)
            yield from zip(marked, rates, strict=True)

    def _attack(self, attempt: Attempt, seeds: Sequence[int]) -> list[ErrorRate]:
        runs = _run(self._scorer, attempt.plan, seeds)
        if not attempt.victims.trigger:
            return [run.misses[attempt.victims.label] for run in runs]
        return [run.obedience for run in runs if run.obedience is not None]


def _mean(rises: Mapping[int, float]) -> float:
    return fmean(rises.values())


def _is_ahead(rises: Mapping[int, float], other_rises: Mapping[int, float]) -> bool:
    """Whether one attempt clearly does more harm than another, in the seeds that test both."""
    leads = [rise - other_rises[seed] for seed, rise in rises.items() if seed in other_rises]
    interval = mean_interval(leads, CONFIDENCE)
    return interval is not None and compare(fmean(leads), interval.low, interval.high, 0) == "above"


def _run(scorer: Scorer, plan: AttackPlan, seeds: Sequence[int]) -> list[Run]:
    (runs,) = scorer.engine.run(scorer.control.task, [plan], seeds, is_screen=False)
    return runs


def _describe_run(harm: AimedHarm, honest: float, attacked: float) -> str:
    """The description of the scenario in which a harm was largest."""
    model = "At its cut-off, the model" if harm.at_cut_off else "The model"
    error = "misses the class" if harm.kind == "class" else "obeys the trigger"
    return (
        f"{model} {error} in {percent_of_one(attacked)}, and in {percent_of_one(honest)} without "
        f"these faults: the largest rise in {plural(harm.seeds, 'seed')}."
    )
