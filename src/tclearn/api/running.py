"""Runs and studies as functions, for notebooks and programs."""

import glob
import os
import re
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tclearn.config.overrides.changes import split_setting
from tclearn.config.overrides.python_overrides import Settings, to_cli_settings
from tclearn.config.overrides.seed_setting import with_seed
from tclearn.config.parsing.document import Document
from tclearn.config.schema.fields import NAME_PATTERN
from tclearn.config.source import UNNAMED, Kind, Source, is_named, read_python_source
from tclearn.formatting.shell import quote_word
from tclearn.loading.scenario import announce_notes, scenario_from
from tclearn.osutil.directories import ResultDirectory
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.engines.engine import Scheduler
from tclearn.osutil.heartbeat import Status, heartbeat
from tclearn.osutil.portable_names import default_path
from tclearn.osutil.signals import Stop, write_stderr
from tclearn.simulation.runs import RUNS_FOLDER
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.writing.starting import Frontend, names_run, resume_run, start_run

from .listener import Listener, OnResult

if TYPE_CHECKING:
    from pandas import DataFrame

    from tclearn.simulation.coalition.outcome import RoundRow
    from tclearn.studies.results import StudyResults
    from tclearn.studies.threshold.result import FaultTolerance


class _RunStatus:
    """Keeps the current block for the progress lines, and passes its row to the listener."""

    def __init__(self, status: Status, listener: Listener) -> None:
        self._status = status
        self._listener = listener

    def round(self, row: "RoundRow") -> None:
        from tclearn.simulation.runs.writing.metrics import tabulate_round  # loads torch

        self._status.step = f"block {row.height}"
        self._listener.tell(tabulate_round(row))

    def trial(self, done: int, total: int) -> None:
        self._status.step = f"calibrating the step limit, {done} of {total} rounds done"

    def warn(self, warning: str) -> None:
        write_stderr(warning)


@dataclass(frozen=True, slots=True)
class Request:
    """The arguments that `tclearn.run`, `study` and `threshold` share; `run` describes them."""

    source: Source
    out: Path | None
    settings: Settings
    seed: int | None
    data: "DataFrame | None"
    roles: Mapping[str, str | None]
    workers: int | None
    resume: bool


def run_from_source(request: Request, on_result: OnResult | None) -> RunResult:
    """Start or resume a run.

    Raises:
        KeyboardInterrupt: The run was interrupted; its recorded blocks are kept.
    """
    status, listener = Status(), Listener(on_result)
    frontend = Frontend(
        lambda _: nullcontext(_RunStatus(status, listener)),
        partial(listener.stopping, "stopping after the current event"),
        EngineChoice(workers=request.workers),
    )
    source, resume = request.source, request.resume
    has_changes = bool(request.settings) or request.seed is not None or request.data is not None
    with heartbeat(status):
        if (
            resume
            and is_named(source)
            and names_run(str(source), request.out, has_changes=has_changes)
        ):
            _warn_of_unused_roles(request.roles)
            result = resume_run(Path(str(source)), frontend)
        else:
            default = default_path(RUNS_FOLDER, _read_name(request, "scenario"))
            with _placing(request, default, "run") as (out, beside):
                document, overrides = _read_scenario(request, beside)
                result = start_run(
                    document,
                    out,
                    frontend,
                    name=str(source) if request.data is None and is_named(source) else None,
                    settings=overrides,
                    seed=request.seed,
                    resume=resume,
                ).result
    if result.anchor_warning is not None:
        write_stderr(result.anchor_warning)
    if result.stopped_by is not None:
        write_stderr(_advise_resuming("run", result.path))
    listener.raise_if_failed()
    if result.stopped_by is not None:
        signal.raise_signal(result.stopped_by)
    return result


def run_study_from_source(
    request: Request, scheduler: Scheduler | None, on_result: OnResult | None, *, quick: bool
) -> "StudyResults":
    """Run a study, given in any form; `tclearn.study` describes the arguments."""
    from tclearn.studies.definition.plan import plan_document
    from tclearn.studies.errors import StudyError
    from tclearn.studies.running import STUDIES_FOLDER, run_study, study_command
    from tclearn.studies.storage.store import SUMMARY_FILE

    from .study import StudyStatus, present_study

    listener = Listener(on_result)
    source, data, roles = request.source, request.data, request.roles
    options: dict[str, Any] = {"workers": request.workers}
    if isinstance(scheduler, str | Path):  # a Dask client has no command-line form
        options |= {"engine": "dask", "scheduler": scheduler}
    default = default_path(STUDIES_FOLDER, _read_name(request, "study"))
    resume = request.resume or request.out is not None
    with (
        heartbeat(Status()) as status,
        _placing(replace(request, resume=resume), default, "study") as (out, beside),
    ):
        document = read_python_source(source, "study", beside)
        overrides = to_cli_settings(request.settings, beside)
        seeded = with_seed(overrides, request.seed)
        repeat = None
        if data is None:
            _warn_of_unused_roles(roles)
            planned = plan_document(document, seeded)
            if is_named(source):
                repeat = study_command(str(source), overrides, request.seed, **options)
        else:
            from .study_frame import plan_on_frame

            planned = plan_on_frame(document, seeded, data, roles, beside)
        has_code = any(family.task.code for family in planned.families)
        if has_code and not request.resume and (beside / SUMMARY_FILE).exists():
            raise StudyError(
                f"{out} contains a study, and custom code may read files that have changed "
                "since; if none has, keep its results with resume=True, or else choose another out"
            )
        with _stopping(listener) as stop:
            results = run_study(
                planned,
                out,
                resume=resume,
                quick=quick,
                engine="local" if scheduler is None else "dask",
                workers=request.workers,
                scheduler=scheduler,
                progress=StudyStatus(status),
                stopped=stop.asked,
                repeat=repeat,
                advise=partial(_advise_resuming, "study"),
                on_result=None if on_result is None else listener.tell,
                warn=write_stderr,
            )
    listener.raise_if_failed()
    return present_study(results)


def measure_tolerance_of_source(
    request: Request,
    scheduler: Scheduler | None,
    margin: float,
    seeds: int | None,
    attackers: int | None,
    *,
    quick: bool,
) -> "FaultTolerance":
    """Measure a scenario's fault thresholds. `tclearn.threshold` describes the arguments."""
    from tclearn.studies.threshold.measuring import default_folder, measure_tolerance

    from .tolerance import ThresholdStatus, present_tolerance

    default = default_folder(_read_name(request, "scenario"))
    advise = partial(_advise_resuming, "threshold")
    with heartbeat(Status()) as status, _placing(request, default, "threshold") as (out, beside):
        document, overrides = _read_scenario(request, beside)
        scenario = scenario_from(document, with_seed(overrides, request.seed))
        notes = announce_notes(document, scenario, write_stderr)
        with (
            document.locating(),
            _stopping(Listener(None)) as stop,
            measure_tolerance(
                scenario,
                out,
                margin=margin,
                seeds=seeds,
                attackers=attackers,
                quick=quick,
                notes=notes,
                resume=request.resume,
                engine="local" if scheduler is None else "dask",
                workers=request.workers,
                scheduler=scheduler,
                progress=ThresholdStatus(status),
                stopped=stop.asked,
                advise=advise,
                warn=write_stderr,
            ) as unwritten,
        ):
            result = present_tolerance(unwritten)
    if stop.asked():
        write_stderr(repr(result))
        write_stderr(advise(result.path))
        signal.raise_signal(stop.signal() or signal.SIGINT)
    return result


@contextmanager
def _stopping(listener: Listener) -> Iterator[Stop]:
    """Let a study or threshold stop on request, say how to resume, and then pass the signal on."""
    from tclearn.studies.running import StudyInterruptedError

    try:
        with listener.stopping("stopping; finished work is saved") as stop:
            yield stop
    except StudyInterruptedError as advice:
        write_stderr(str(advice))
        listener.raise_if_failed()
        signal.raise_signal(stop.signal() or signal.SIGINT)
        raise


def _read_scenario(request: Request, beside: Path) -> tuple[Document, Sequence[str]]:
    """Return what a command would have read. Source code and a frame are saved next to `beside`."""
    document = read_python_source(request.source, "scenario", beside)
    overrides = to_cli_settings(request.settings, beside)
    if request.data is None:
        _warn_of_unused_roles(request.roles)
        return document, overrides
    from tclearn.simulation.runs.writing.dataframe_input import use_frame  # loads pandas

    return document, use_frame(document, request.data, beside, request.roles, overrides)


@contextmanager
def _placing(request: Request, default: Path, kind: str) -> Iterator[tuple[Path | None, Path]]:
    """Yield the `out` of `open_folder`, and the path beside which source code and a frame go.

    They are saved before the scenario can be read, so new work chooses its number now.
    """

    def has_other_frame(path: Path) -> bool:
        return kind == "run" and request.data is not None and os.path.lexists(f"{path}.csv")

    out = request.out
    is_empty = out is not None and out.is_dir() and not (any(out.iterdir()) or has_other_frame(out))
    is_numbered = not (request.resume or is_empty)
    with (
        ResultDirectory.reserve(
            out or default, is_numbered=is_numbered, is_taken=has_other_frame
        ) as folder,
        nullcontext() if request.data is None else _discarding_unused_frame(folder.path),
    ):
        if out is not None and folder.path != out:
            taken, free = quote_word(str(out)), quote_word(str(folder.path))
            write_stderr(f"{taken} already exists; this {kind} is in {free}")
        yield out if request.resume else folder.path, folder.path


@contextmanager
def _discarding_unused_frame(folder: Path) -> Iterator[None]:
    """Delete the saved copy of a data frame if an error occurs before any result is written."""
    from tclearn.simulation.runs.writing.dataframe_input import iter_frame_files  # loads pandas

    new_file = next(file for file in iter_frame_files(folder) if not os.path.lexists(file))
    before = _list_versions(folder)
    try:
        yield
    except BaseException:
        with suppress(OSError):
            if _list_versions(folder) == before:
                new_file.unlink()
        raise


def _list_versions(folder: Path) -> dict[Path, int]:
    """When the summaries in a folder were written, and in the numbered ones that may be resumed."""
    numbered = folder.parent.glob(f"{glob.escape(folder.name)}-[0-9]*/*.json")
    return {path: path.lstat().st_mtime_ns for path in (*folder.glob("*.json"), *numbered)}


def _warn_of_unused_roles(roles: Mapping[str, str | None]) -> None:
    """Warn that `label`, `site` and `patient` are ignored without a data frame.

    The caller might otherwise believe that the results are for those columns.
    """
    for role, column in roles.items():
        if column is not None:
            write_stderr(
                f"'{role}' is ignored without a DataFrame; give 'data', or set data.{role}"
            )


def _read_name(request: Request, kind: Kind) -> str:
    """Return the name of the scenario or study, which names the default folder of its results."""
    source, settings = request.source, request.settings
    tree = source if isinstance(source, Mapping) else read_python_source(source, kind).tree
    if isinstance(settings, Mapping):
        name = str({**tree, **settings}.get(kind))
    else:
        pairs = map(split_setting, [settings] if isinstance(settings, str) else settings)
        renamings = [value.strip(" '\"") for key, _, value in pairs if key.strip() == kind]
        name = renamings[-1] if renamings else str(tree.get(kind))
    return name if re.match(NAME_PATTERN, name) else UNNAMED


def _advise_resuming(function: str, folder: Path) -> str:
    return f"to resume, call {function}() again with out={str(folder)!r}, resume=True"
