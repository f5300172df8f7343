"""Starts or continues the run that a user asks for, on the command line or in Python.

Everything between reading the scenario's file and the simulation is decided here. The callers
differ only in their `Frontend`.
"""

import os
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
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
from tclearn.formatting.settings import is_advising_python, name_option
from tclearn.formatting.shell import command_line, quote_word
from tclearn.ledger.audit.summary import SUMMARY_FILE
from tclearn.loading.data_review import review_data
from tclearn.loading.scenario import announce_notes, has_plugins, scenario_from
from tclearn.osutil.directories import Fit, advise_other_directory, open_folder
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.signals import write_stderr
from tclearn.osutil.unpacked import check_changeable, find_archive

from ...coalition.costs import load_profile
from ...engine.directory import RunDirectory
from ..reading.results import RunResult, load_run
from ..summary import read_summary_json
from ..summary_text import repeat_command, strip_directories
from . import running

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
    """What the command line or the Python API supplies: display, signal handling and engine."""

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
    """Whether `name`, given with `--resume`, is the directory of a run rather than a scenario.

    Raises:
        ScenarioError: It is a run, but there are `has_changes` to its scenario, or `out`.
    """
    path = Path(name)
    is_folder = out is None and path.is_dir() and not is_shipped(name, SCENARIOS)
    is_run = is_folder or os.path.lexists(path / SUMMARY_FILE) or find_archive(path) is not None
    if is_run and (has_changes or out is not None):
        others = "seed, settings, data or out" if is_advising_python() else "--seed, --set or --out"
        raise ScenarioError(
            f"{name} is a run, so resuming it cannot be combined with {others}; give its scenario "
            f"instead, and the run with {name_option('out')}"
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
            continue the only one of this scenario that is unfinished.

    Raises:
        ScenarioError: The scenario is invalid, or its data are not settled.
        StoreError: The directory holds something else, or there is no run to resume.
    """
    if data is not None:
        settings = [*settings, f"data.source={as_yaml_text(str(system.relative_path(data)))}"]
    scenario = scenario_from(document, with_seed(settings, seed))
    words = [] if name is None else repeat_command(name, scenario, settings)
    repeat = command_line(words) or None
    compare = None
    if resume:
        from .resuming import clear_unstarted, compare_run  # loads torch

        compare = partial(compare_run, scenario, may_have_ended=out is not None)

    with running.open_run_folder(scenario, out, compare) as directory:
        if resume:
            clear_unstarted(directory)
        if directory.has_begun():
            if data is None and not scenario.data.folders:  # such as a frame that was saved anew
                data = scenario.data.files.get("")
            return RequestedRun(_continue(directory.path, frontend, data), scenario, repeat)

        # These errors are found without loading torch, which takes seconds.
        load_profile(scenario.costs)
        choose(Algorithm(scenario.signature))
        notes = announce_notes(document, scenario, write_stderr)
        with document.locating():
            review_data([scenario], write_stderr)
            with frontend.showing(scenario) as display:
                result = running.run(
                    scenario,
                    directory,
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

    A run that has ended is only opened, whichever release made it.

    Raises:
        ReportError: There is no such run.
        StoreError: The run is still running, or cannot be reproduced by this installation.
    """
    check_changeable(directory)
    read_summary_json(directory)  # a folder that is no run is an error, and does not start one
    with open_folder(RunDirectory, directory, directory, lambda _: Fit.EQUAL, is_private=False):
        return _continue(directory, frontend, data)


def _continue(directory: Path, frontend: Frontend, data: Path | None) -> RunResult:
    from .resuming import has_ended, is_made_here, read_resumable  # loads torch

    if has_ended(directory):
        stored = _open_ended(directory)
        return running.conclude(stored) if is_made_here(directory) else stored
    resumable = read_resumable(directory, data)
    with frontend.showing(resumable.inputs.scenario) as display:
        return running.resume_from(
            resumable,
            display.round,
            stopping=frontend.stopping,
            warn=display.warn,
            engine=frontend.engine,
        )


def _open_ended(directory: Path) -> RunResult:
    """Open a run that has already ended, and tell the user that nothing was computed.

    The result may use custom code, as that of a new run may.
    """
    stored = load_run(directory)
    write_stderr(f"{quote_word(str(directory))} had already ended, so nothing was computed")
    if has_plugins(stored.scenario):  # their record is deleted with the kept work
        write_stderr(
            "the modules that its code imports from other folders, and the files that it reads, "
            f"were not compared; if one has changed, {advise_other_directory()}"
        )
    return RunResult(
        directory, stored.summary, stored.facts, stored.scenario, allow_code=code_is_allowed()
    )
