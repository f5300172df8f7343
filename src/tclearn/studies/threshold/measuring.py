"""Runs the three studies and the failing runs of `tclearn threshold` in one folder.

ledger.yaml  ledger/    halt, reject, accept and fork: the study file and its results
model.yaml   model/     the score on T under the worst attacks that the search has found
votes.yaml   votes/     the models that liars block or pass in real votes
breaks/                 for each row that breaks, a scenario that shows it
fork/                   the full run with a smallest splitting set
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from tclearn.config.errors import sanitise_input
from tclearn.config.scenario import Scenario
from tclearn.config.yaml_loader import as_yaml
from tclearn.ledger.audit import audit_run
from tclearn.ledger.codes import Code
from tclearn.loading.scenario import resolved_yaml
from tclearn.osutil.directories import ResultDirectory
from tclearn.osutil.engines.engine import Engine

from ..definition.family import Cell
from ..definition.plan import StudyPlan
from ..errors import StudyError
from ..execution.engine import open_engine
from ..execution.replication import full_outcome
from ..execution.scheduler import Progress
from ..execution.stopping import choose_stopping_rule
from ..results import StudyResults
from ..results_schema import StudyFacts
from ..running import STUDIES_FOLDER, run_study, study_command
from ..statistics import probes_max
from .break_scenarios import design_model_break, run_ledger_break
from .defences import try_defences
from .designs import (
    design_honest,
    design_ledger_study,
    design_model_study,
    plan_control,
    plan_study,
    read_timing,
)
from .failed_changes import describe_untried
from .ledger_thresholds import find_quorum_change, read_ledger_thresholds
from .memberships import Members, count_revealing, list_memberships
from .model_threshold import estimate_cost, find_model_threshold
from .progress import ToleranceProgress, WorkMeter
from .remembering import RememberingEngine, overhead_of
from .result import FaultTolerance, ForkRun, RealVotes, Tolerance
from .scoring import SEEDS_MAX, Scorer
from .votes import VoteStudy

_AGREEMENT_COST: Final = 0.002
"""About what one slot of agreement costs for each pair of hospitals, in plain training runs."""


class _LedgerProgress(Progress):
    """Passes on the current attack, and the thresholds of each early pass."""

    def __init__(
        self, progress: ToleranceProgress, meter: WorkMeter, plan: StudyPlan, empty: FaultTolerance
    ) -> None:
        self._meter = meter
        self._progress = progress
        self._plan = plan
        self._empty = empty

    def replications(self, cell: Cell, count: int) -> None:
        faulty = cell.task.faulty
        attack = f"{cell.axes['failure']} with {faulty} malicious"
        self._progress.working(attack if faulty else "no attack")
        self._meter.advance(count * _AGREEMENT_COST * len(cell.task.scenario.hospitals) ** 2)

    def provisional(self, facts: StudyFacts) -> None:
        thresholds = read_ledger_thresholds(self._plan, facts)
        self._progress.measured(replace(self._empty, thresholds=thresholds))


class _VoteProgress(Progress):
    """Counts the runs of the study of real votes."""

    def __init__(self, meter: WorkMeter, plan: StudyPlan, seeds: int) -> None:
        self._meter = meter
        self._run_cost = 1 + overhead_of(plan.families[0].task)
        meter.working("real votes")
        meter.begin_step(len(plan.families) * seeds * self._run_cost)

    def replications(self, cell: Cell, count: int) -> None:
        self._meter.advance(count * self._run_cost)


@dataclass(frozen=True, slots=True)
class _Folder:
    """Runs studies in the folder of a measurement."""

    directory: ResultDirectory
    stopped: Callable[[], bool]

    def run_study(
        self, tree: Mapping[str, Any], planned: StudyPlan, engine: Engine, progress: Progress
    ) -> StudyResults:
        """Write a study's file, and its results beside it."""
        name = planned.study.name
        self.directory.write(f"{name}.yaml", as_yaml(tree).encode())
        return run_study(
            planned,
            self.directory.path / name,
            engine=engine,
            progress=progress,
            stopped=self.stopped,
            repeat=study_command(str(self.directory.path / f"{name}.yaml"), (), None),
        )

    def keep_break(self, failure: str, row: Tolerance, scenario: Scenario) -> Tolerance:
        """Write the scenario that shows a failure, and return its row with the file's name."""
        name = f"breaks/{failure}.yaml"
        self.directory.write(name, resolved_yaml(scenario).encode())
        return replace(row, scenario_file=name, seed=scenario.seed)


def measure_tolerance(
    scenario: Scenario,
    out: Path | None = None,
    *,
    margin: str | float,
    seeds: int | None = None,
    workers: int | None = None,
    progress: ToleranceProgress | None = None,
    stopped: Callable[[], bool] = lambda: False,
) -> FaultTolerance:
    """Find how many malicious hospitals a scenario tolerates; its own poisoners join the search.

    Raises:
        StudyInterruptedError: `stopped` returned True. The ledger's finished runs are kept.
        ScenarioError: The scenario cannot be studied.
        StoreError: The directory holds something, or cannot be written.
    """
    progress = progress or ToleranceProgress()
    if seeds is not None and not 1 <= seeds <= SEEDS_MAX:
        raise StudyError(f"--seeds: expected 1 to {SEEDS_MAX}, found {seeds}")
    margin = _parse_margin(margin)
    control = plan_control(scenario, margin)
    place = STUDIES_FOLDER / f"{scenario.name}-threshold"
    directory = ResultDirectory(out) if out else ResultDirectory.next_free(place)
    directory.check_free()
    progress.working("the members of each round")
    honest = design_honest(scenario)
    memberships = list_memberships(honest)
    ledger_tree = design_ledger_study(scenario, memberships, read_timing(honest))
    ledger = plan_study(ledger_tree)
    meter = WorkMeter(progress)
    meter.begin_step(_estimate_ledger_cost(ledger), sum(estimate_cost(control.task, 1)))
    with open_engine("local", workers, None, control.task.fidelity) as engine:
        with directory.writing():
            directory.path.mkdir(parents=True, exist_ok=True)
        folder = _Folder(directory, stopped)
        result = FaultTolerance(scenario=scenario, path=directory.path)
        early = _LedgerProgress(progress, meter, ledger, result)
        facts = folder.run_study(ledger_tree, ledger, engine, early).facts
        progress.working("a halt by hospitals that keep lying")
        measured = read_ledger_thresholds(ledger, facts, stopped)
        untried = describe_untried(scenario)
        sizes = {each.name: len(each.keys["hospitals"]) for each in memberships}
        thresholds = {
            name: replace(each.with_note(untried), member_count=sizes.get(each.members))
            for name, each in measured.items()
        }
        revealing = min(map(count_revealing, memberships)) if scenario.hides_updates else None
        result = replace(result, thresholds=thresholds, revealing_colluders=revealing)
        progress.measured(result)
        if thresholds["reject"].breaks == 0 and not full_outcome(honest).accepted_count:
            # Nothing is learned even without attackers, so none of them could do harm.
            untested = Tolerance(tolerated=None, breaks=None, decided=False, provisional=True)
            result = replace(result, thresholds={**thresholds, "model": untested})
        else:
            scorer = Scorer(control, RememberingEngine(engine, stopped, meter))
            result = _add_model(result, folder, scorer, margin, seeds, progress)
            result = replace(result, votes=_count_votes(result, folder, scorer, seeds))
    of_ledger = [name for name in result.weakest if name != "model"]
    if of_ledger and measured["reject"].breaks != 0:  # no quorums help against late candidates
        progress.working("other quorums")
        change = find_quorum_change(scenario, result.thresholds[of_ledger[0]])
        result = replace(result, quorum_change=change)
    for failure in measured:
        progress.working(f"'{failure}' in a full run")
        result = _add_ledger_break(result, folder, memberships, failure)
    return result


def _add_ledger_break(
    result: FaultTolerance, folder: _Folder, memberships: Sequence[Members], failure: str
) -> FaultTolerance:
    """Keep the scenario that shows a row's failure; that of a fork also runs, and is audited."""
    row = result.thresholds[failure]
    if row.breaks is None:
        return result
    members = next((each for each in memberships if each.name == row.members), memberships[0])
    run = run_ledger_break(result.scenario, members, failure, row, folder.stopped)
    if failure == "fork":
        result = replace(result, fork_run=_run_fork(run.scenario, folder.directory.path / "fork"))
    if run.has_failed and run.attacker_count > row.breaks:
        row = row.with_note(
            f"with {row.breaks} lying about quorum sets, SCP alone forks; blocks are certified by "
            f"the declared sets, so the full run takes {run.attacker_count}"
        )
    if run.has_failed:
        row = folder.keep_break(failure, row, run.scenario)
    elif failure != "fork":  # whose run says so
        row = row.with_note("only agreement alone has shown this; the full runs did not fail")
    return replace(result, thresholds={**result.thresholds, failure: row})


def _estimate_ledger_cost(ledger: StudyPlan) -> float:
    """The rough cost of the ledger's study, in plain training runs."""
    return _AGREEMENT_COST * sum(
        choose_stopping_rule(each).most * probes_max(0, each.size - 1) * each.size**2
        for each in ledger.families
    )


def _add_model(
    result: FaultTolerance,
    folder: _Folder,
    scorer: Scorer,
    margin: str,
    seeds: int | None,
    progress: ToleranceProgress,
) -> FaultTolerance:
    """Add the row `model` and, if it is the weakest point, the best defence."""
    model = find_model_threshold(scorer, seeds, result.scenario.faults)
    # The engine remembers these runs; the study stores them, for its page and for repeating them.
    tree = design_model_study(result.scenario, model.attacks, margin, model.scores.seeds)
    folder.run_study(tree, plan_study(tree), scorer.engine, Progress())
    row = model.tolerance
    if row.breaks is not None:
        broken = design_model_break(scorer, model.attacks[-1], model.scores.seeds)
        row = folder.keep_break("model", row, broken)
    thresholds = {**result.thresholds, "model": row}
    result = replace(result, thresholds=thresholds, scores=model.scores)
    progress.measured(result)
    if "model" not in result.weakest:
        return result
    defence = try_defences(scorer, model.attacks[-1], model.scores.seeds)
    return replace(result, defence=defence)


def _count_votes(
    result: FaultTolerance, folder: _Folder, scorer: Scorer, seeds: int | None
) -> RealVotes:
    study = VoteStudy(result, scorer, seeds)
    tree = study.design()
    planned = plan_study(tree)
    progress = _VoteProgress(scorer.meter, planned, tree["replications"])
    return study.read(folder.run_study(tree, planned, scorer.engine, progress))


def _parse_margin(margin: str | float) -> str:
    """Read points such as ``3``, ``2,5`` or ``3 %``, and return them as a study file has them."""
    typed = re.fullmatch(r"\s*(\d{1,2}(?:[.,]\d{1,4})?)\s*(?:%|points?)?\s*", str(margin), re.ASCII)
    if typed is None:
        actual = sanitise_input(str(margin))
        raise StudyError(f"--margin: expected points from 0 to 99, such as 3, found '{actual}'")
    return f"{typed[1].replace(',', '.')} %"


def _run_fork(scenario: Scenario, path: Path) -> ForkRun:
    from tclearn.simulation.runs.writing.running import run  # loads torch

    expect = scenario.expect.model_copy(update={"agreement": "violated"})
    run(scenario.model_copy(update={"expect": expect}), path)
    findings = audit_run(path).findings
    culprits = {name for finding in findings for name in finding.culprits}
    return ForkRun(
        path=path,
        forked=any(finding.code == Code.FORK for finding in findings),
        culprits=tuple(each for each in scenario.hospitals if each in culprits),
    )
