"""The five thresholds of a scenario, read from the results of its two studies."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from tclearn.config.scenario import Scenario
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.adversaries.fault_model import lying_hospitals

from ..cell import SPLIT, build_scenario
from ..family import Family
from ..placement import place, purpose_of
from ..plan import StudyPlan
from ..results_schema import StudyFacts, ThresholdResult

FAILURES: Final = {
    "model": "the model goes bad",
    "halt": "the ledger halts",
    "reject": "good models are refused",
    "accept": "a bad model is voted in",
    "fork": "the ledger forks",
}
"""The ways to fail, by name."""

_ATTACKS: Final = {
    "halt": "silence",
    "reject": "always reject",
    "accept": "always accept",
    "fork": "equivocation",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Tolerance:
    """The threshold of one way to fail."""

    tolerated: int | None
    """The most malicious hospitals with which it did not fail; None if it fails without any."""
    breaks: int | None
    """The fewest with which it failed; None if all but one hospital did not suffice."""
    theory: int | None = None
    """The fewest with which it fails in theory; None without a theory, or if it never fails."""
    agrees: bool | None = None
    """Whether measurement and theory agree; None without a theory."""
    hospitals: tuple[str, ...] = ()
    """The hospitals that broke it."""
    attack: str | None = None
    """Their attack."""
    decided: bool = True
    """Whether the runs sufficed to tell at each number whether it fails."""
    provisional: bool = False
    """Whether more runs may still move it."""
    note: str = ""
    """A limit of this result, for readers."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelScores:
    """Mean scores on T, as fractions."""

    margin: float
    """The tolerated drop."""
    seeds: int
    """The runs behind each mean."""
    honest: float | None
    """Without attackers."""
    attacked: Mapping[str, Mapping[int, float]]
    """By attack and number of attackers."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ForkRun:
    """The full run with a smallest splitting set."""

    path: Path
    forked: bool
    """Whether honest hospitals appended different blocks."""
    culprits: tuple[str, ...]
    """The hospitals that its audit proves faulty."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ToleranceFacts:
    """A finished measurement, as ``threshold.json`` has it."""

    scenario: str
    seed: int
    hospitals: int
    thresholds: Mapping[str, Tolerance]
    """By the names of `FAILURES`."""
    scores: ModelScores | None
    fork_run: ForkRun | None
    advice: str
    """The setting to try next; empty if nothing broke."""


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class FaultTolerance:
    """How many malicious hospitals a scenario tolerates."""

    scenario: Scenario
    path: Path
    """The folder with both studies and the run."""
    thresholds: Mapping[str, Tolerance] = field(default_factory=dict)
    """By the names of `FAILURES`; only those measured so far."""
    scores: ModelScores | None = None
    fork_run: ForkRun | None = None

    @property
    def weakest(self) -> tuple[str, ...]:
        """The failures that the fewest hospitals cause."""
        breaks = {name: each.breaks for name, each in self.thresholds.items()}
        fewest = min((each for each in breaks.values() if each is not None), default=-1)
        return tuple(name for name in FAILURES if breaks.get(name) == fewest)

    def to_json(self) -> dict[str, Any]:
        """Return what ``tclearn threshold --json`` prints."""
        run, measured = self.fork_run, [each for each in FAILURES if each in self.thresholds]
        return {
            "scenario": self.scenario.name,
            "seed": self.scenario.seed,
            "hospitals": len(self.scenario.hospitals),
            "thresholds": {name: asdict(self.thresholds[name]) for name in measured},
            "weakest": list(self.weakest),
            "scores": None if self.scores is None else asdict(self.scores),
            "fork_run": None if run is None else {**asdict(run), "path": str(run.path)},
            "directory": str(self.path),
        }


def add_ledger_results(
    result: FaultTolerance, plan: StudyPlan, facts: StudyFacts
) -> FaultTolerance:
    """Add halt, reject, accept and fork."""
    added = {}
    for family, threshold in zip(plan.families, facts.thresholds, strict=True):
        name = str(family.axes["failure"])
        tolerance = _read_threshold(family, threshold, _ATTACKS[name])
        if name == "accept" and _only_stalls(facts, family, threshold):
            tolerance = replace(tolerance, note="with them no model was decided, good or bad")
        added[name] = tolerance
    return replace(result, thresholds={**result.thresholds, **added})


def add_model_results(result: FaultTolerance, plan: StudyPlan, facts: StudyFacts) -> FaultTolerance:
    """Add the threshold of the attack that breaks the margin first."""
    pairs = list(zip(plan.families, facts.thresholds, strict=True))
    family, threshold = next((each for each in pairs if each[1].broken is not None), pairs[0])
    attacked: dict[str, dict[int, float]] = {}
    for cell in facts.cells[1:]:
        if cell.estimate.value is not None:
            by_count = attacked.setdefault(str(cell.axes["attack"]), {})
            by_count[int(cell.axes["faulty"])] = cell.estimate.value / 1e6
    control = facts.cells[0]
    scores = ModelScores(
        margin=facts.question.margin or 0.0,
        seeds=control.replications,
        honest=None if control.estimate.value is None else control.estimate.value / 1e6,
        attacked=attacked,
    )
    tolerance = _read_threshold(family, threshold, str(family.axes["attack"]))
    return replace(result, thresholds={**result.thresholds, "model": tolerance}, scores=scores)


def _read_threshold(family: Family, threshold: ThresholdResult, attack: str) -> Tolerance:
    broken, is_open = threshold.broken, bool(threshold.provisional) or not threshold.decided
    return Tolerance(
        tolerated=threshold.held,
        breaks=broken,
        theory=None if threshold.theory_interval is None else threshold.theory_interval[1],
        agrees=threshold.agrees,
        hospitals=_name_attackers(family, broken) if broken else (),
        attack=attack if broken else None,
        decided=threshold.decided,
        provisional=is_open,
        note=(threshold.provisional or threshold.note) if is_open else "",
    )


def _name_attackers(family: Family, count: int) -> tuple[str, ...]:
    task = family.cell(count).task
    fault = task.fault or {}
    if fault.get("kind") == SPLIT:
        chosen = lying_hospitals(expand_faults(build_scenario(task, task.seed)).faults)
    else:
        chosen = frozenset(place(count, task.scenario, task.placement, purpose_of(fault)))
    return tuple(each for each in task.scenario.hospitals if each in chosen)


def _only_stalls(facts: StudyFacts, family: Family, threshold: ThresholdResult) -> bool:
    """Whether the runs that broke a judgement decided nothing, instead of deciding wrongly."""
    broken = family.cell(threshold.broken).id
    return any(
        cell.id == broken and not cell.measures["judgement"].get("violated") for cell in facts.cells
    )
