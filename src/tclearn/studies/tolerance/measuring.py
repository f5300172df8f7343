"""Runs the two studies and the forking run of `tclearn threshold` in one folder.

ledger.yaml  ledger/    halt, reject, accept and fork: the study file and its results
model.yaml   model/     the score on T
fork/                   the full run with a smallest splitting set
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from tclearn.config.errors import sanitise_input
from tclearn.config.scenario import Scenario
from tclearn.config.yaml_loader import as_yaml
from tclearn.ledger.audit import audit_run
from tclearn.osutil.directories import ResultDirectory

from ..errors import StudyError
from ..family import Cell
from ..plan import StudyPlan, plan
from ..results_schema import StudyFacts
from ..running import STUDIES_FOLDER, run_study, study_command
from ..scheduler import Progress
from ..source import parse
from .designs import design_fork, design_ledger_study, design_model_study
from .result import FaultTolerance, ForkRun, add_ledger_results, add_model_results

SEEDS_MAX: Final = 1000
"""The most runs behind a mean score."""


class ToleranceProgress:
    """Receives the progress of a measurement. This base class ignores it."""

    def working(self, what: str) -> None:
        """A step has begun or advanced."""

    def measured(self, result: FaultTolerance) -> None:
        """More is known, perhaps provisionally."""


class _StudyProgress(Progress):
    def __init__(
        self, progress: ToleranceProgress, read: Callable[[StudyFacts], FaultTolerance]
    ) -> None:
        self._progress, self._read = progress, read

    def replications(self, cell: Cell, count: int) -> None:
        attack, faulty = cell.axes.values()
        self._progress.working(f"{attack} with {faulty} malicious" if faulty else "no attack")

    def provisional(self, facts: StudyFacts) -> None:
        self._progress.measured(self._read(facts))


def measure_tolerance(
    scenario: Scenario,
    out: Path | None = None,
    *,
    margin: str | float,
    seeds: int,
    workers: int | None = None,
    progress: ToleranceProgress | None = None,
    stopped: Callable[[], bool] = lambda: False,
) -> FaultTolerance:
    """Find how many malicious hospitals a scenario tolerates; its own faults are left out.

    Raises:
        StudyInterruptedError: `stopped` returned True. Finished replications are kept.
        ScenarioError: The scenario cannot be studied.
        StoreError: The directory holds something, or cannot be written.
    """
    progress = progress or ToleranceProgress()
    if not 1 <= seeds <= SEEDS_MAX:
        raise StudyError(f"--seeds: expected 1 to {SEEDS_MAX}, found {seeds}")
    ledger = _plan_study(design_ledger_study(scenario))
    model = _plan_study(design_model_study(scenario, _parse_margin(margin), seeds))
    place = STUDIES_FOLDER / f"{scenario.name}-threshold"
    directory = ResultDirectory(out) if out else ResultDirectory.next_free(place)
    directory.check_free()
    with directory.writing():
        directory.path.mkdir(parents=True, exist_ok=True)
    result = FaultTolerance(scenario=scenario, path=directory.path)
    for (text, planned), add_results in (ledger, add_ledger_results), (model, add_model_results):
        name = planned.study.name
        directory.write(f"{name}.yaml", text.encode())
        read = partial(add_results, result, planned)
        results = run_study(
            planned,
            directory.path / name,
            workers=workers,
            progress=_StudyProgress(progress, read),
            stopped=stopped,
            repeat=study_command(str(directory.path / f"{name}.yaml"), (), None),
        )
        result = read(results.facts)
        progress.measured(result)
    if not result.thresholds["fork"].breaks:
        return result
    progress.working("a full run that forks")
    return replace(result, fork_run=_run_fork(scenario, directory.path / "fork"))


def _parse_margin(margin: str | float) -> str:
    """Read points such as ``3``, ``2,5`` or ``3 %``, and return them as a study file has them."""
    typed = re.fullmatch(r"\s*(\d{1,2}(?:[.,]\d{1,4})?)\s*(?:%|points?)?\s*", str(margin), re.ASCII)
    if typed is None:
        actual = sanitise_input(str(margin))
        raise StudyError(f"--margin: expected points from 0 to 99, such as 3, found '{actual}'")
    return f"{typed[1].replace(',', '.')} %"


def _plan_study(tree: Mapping[str, Any]) -> tuple[str, StudyPlan]:
    text = as_yaml(tree)
    return text, plan(parse(text, f"{tree['study']}.yaml"))


def _run_fork(scenario: Scenario, path: Path) -> ForkRun:
    from tclearn.simulation.runs.running import run  # loads torch

    run(design_fork(scenario), path)
    findings = audit_run(path).findings
    culprits = {name for finding in findings for name in finding.culprits}
    return ForkRun(
        path=path,
        forked=any(finding.code == "FORK" for finding in findings),
        culprits=tuple(each for each in scenario.hospitals if each in culprits),
    )
