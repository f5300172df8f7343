"""Starts or continues the run that a user asks for, on the command line or in Python.

Everything between reading the scenario's file and the simulation is decided here. The callers
differ only in their `Frontend`.
"""

import os
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Protocol

from tclearn import system
from tclearn.config.errors import ScenarioError
from tclearn.config.library import SCENARIOS, is_shipped
from tclearn.config.overrides.seed_setting import with_seed
from tclearn.config.parsing.document import Document
from tclearn.config.parsing.yaml_loader import as_yaml_text
from tclearn.config.scenario import Scenario
from tclearn.config.user_code.permission import code_is_allowed
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.providers.choice import choose
from tclearn.formatting.shell import command_line
from tclearn.ledger.audit.summary import SUMMARY_FILE
from tclearn.ledger.errors import StoreError
from tclearn.loading.data_review import review_data
from tclearn.loading.scenario import announce_notes, scenario_from
from tclearn.osutil.directories import iter_numbered_paths
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.portable_names import default_path
from tclearn.osutil.signals import write_stderr
from tclearn.osutil.unpacked import check_changeable, find_archive

from ...coalition.costs import load_profile
from ...engine.directory import RunDirectory
from .. import RUNS_FOLDER
from ..reading.results import RunResult, load_run
from ..summary_text import repeat_command, strip_directories
from . import running
from .disjoint_quorums import warn_of_disjoint_quorums

if TYPE_CHECKING:  # it loads torch
    from ...coalition.outcome import RoundRow


class Display(Protocol):
    """Shows a run while it is under way."""

    def round(self, row: "RoundRow") -> None:
        """Show a block that was added to the ledger."""

    def trial(self, done: int, total: int) -> None:
        """Show the progress of the calibration run that sets the limit on the size of a step."""

    def warn(self, warning: str) -> None:
        """Show a warning."""


@dataclass(frozen=True, slots=True)
class Frontend:
    """How the caller watches a run, stops it, and has it computed."""

    showing: Callable[[Scenario], AbstractContextManager[Display]]
    """Opens the display of a run."""
    stopping: running.Stopping
    engine: EngineChoice


class RequestedRun(NamedTuple):
    """The result of a run, with what the user asked for."""

    result: RunResult
    scenario: Scenario
    repeat: str | None
    """The command that gives the run again, with its whole paths; None if there is none."""


def names_run(name: str, out: Path | None, *, has_changes: bool) -> bool:
    """Whether a user who resumes has named the directory of a run, and no scenario.

    Raises:
        ScenarioError: It is a run, but there are `has_changes` to its scenario, or `out`.
    """
    path = Path(name)
    is_scenario = is_shipped(name, SCENARIOS) or (path.is_file() and not find_archive(path))
    is_run = os.path.lexists(path / SUMMARY_FILE) or (out is None and not is_scenario)
    if is_run and (has_changes or out is not None):
        raise ScenarioError(
            "resuming the directory of a run cannot be combined with a seed, settings or an output "
            "directory; give the scenario instead, and the run as the output directory"
        )
    return is_run


def start_run(
    document: Document,
    out: Path | None,
    frontend: Frontend,
    *,
    name: str | None,
    settings: Sequence[str] = (),
    seed: int | str | None = None,
    data: Path | None = None,
    resume: bool = False,
) -> RequestedRun:
    """Check a scenario and its data, and run it. `running.run` lists further errors.

    Args:
        out: The directory; by default a new one in `RUNS_FOLDER`.
        name: What a command calls the document; None if no command can give it.
        data: Replaces the scenario's data file.
        resume: Continue the run in `out`, or start it there if there is none. Without `out`,
            continue the newest run of this scenario in `RUNS_FOLDER`.

    Raises:
        ScenarioError: The scenario is invalid, or its data are not settled.
        StoreError: The directory holds something else, or there is no run to resume.
    """
    if data is not None:
        settings = [*settings, f"data.source={as_yaml_text(str(system.relative_path(data)))}"]
    scenario = scenario_from(document, with_seed(settings, seed))
    words = [] if name is None else repeat_command(name, scenario, settings)
    repeat = command_line(words) or None
    if resume:
        out, earlier = _find_run(out, scenario)
        if earlier is not None:
            if data is None and not scenario.data.folders:  # such as a frame that was saved anew
                data = scenario.data.files.get("")
            return RequestedRun(_continue(earlier, data, frontend), scenario, repeat)

    _check_ready(scenario, out)
    notes = announce_notes(document, scenario, write_stderr)
    warn_of_disjoint_quorums(scenario)
    with document.locating():
        review_data([scenario], write_stderr)
        with frontend.showing(scenario) as display:
            result = running.run(
                scenario,
                out,
                display.round,
                stopping=frontend.stopping,
                repeat=command_line(strip_directories(words)),
                notes=notes,
                warn=display.warn,
                on_trial=display.trial,
                engine=frontend.engine,
            )
    return RequestedRun(result, scenario, repeat)


def resume_run(directory: Path, frontend: Frontend, data: Path | None = None) -> RunResult:
    """Continue the run in a directory, whose data file may have moved to `data`.

    Raises:
        ReportError: There is no such run.
        StoreError: The run is still running, or cannot be reproduced by this installation.
    """
    from .resuming import has_ended, is_made_here, open_resumable  # loads torch

    check_changeable(directory)
    if has_ended(directory) and is_made_here(directory):
        return running.conclude(_with_permission(load_run(directory)))
    with (
        open_resumable(directory, data) as resumable,
        frontend.showing(resumable.inputs.scenario) as display,
    ):
        return running.resume_from(
            resumable,
            display.round,
            stopping=frontend.stopping,
            warn=display.warn,
            engine=frontend.engine,
        )


def _check_ready(scenario: Scenario, out: Path | None) -> None:
    """Raise the errors of a run that can be found without loading torch, which takes seconds."""
    RunDirectory(out or RUNS_FOLDER).check_writable()
    if out is not None:
        RunDirectory(out).check_free()
    load_profile(scenario.costs)
    choose(Algorithm(scenario.signature))


def _find_run(out: Path | None, scenario: Scenario) -> tuple[Path, RunResult | None]:
    """Return the directory in which a scenario goes on, and its run unless that must start."""
    from .resuming import find_earlier_run  # loads torch

    if out is not None:
        return out, find_earlier_run(out, scenario)
    default = default_path(RUNS_FOLDER, scenario.name)
    refusal = None
    for path in reversed(list(takewhile(Path.exists, iter_numbered_paths(default)))):
        if os.path.lexists(path / SUMMARY_FILE):
            try:
                return path, find_earlier_run(path, scenario)
            except StoreError as error:
                refusal = refusal or error
    raise refusal or StoreError(f"{default} contains no run to resume; omit --resume to start one")


def _continue(earlier: RunResult, data: Path | None, frontend: Frontend) -> RunResult:
    from .resuming import has_ended, is_made_here  # loads torch

    if has_ended(earlier.path) and not is_made_here(earlier.path):
        return _with_permission(earlier)  # it is the result, although nothing may be added to it
    return resume_run(earlier.path, frontend, data)


def _with_permission(stored: RunResult) -> RunResult:
    """Let a stored run use its custom code if this call may, as a new one does."""
    return RunResult(
        stored.path, stored.summary, stored.facts, stored.scenario, allow_code=code_is_allowed()
    )
