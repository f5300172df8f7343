"""Runs and studies as functions, for notebooks and programs."""

import os
import re
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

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
from tclearn.osutil.signals import stop_on_signal, write_stderr
from tclearn.simulation.runs import RUNS_FOLDER
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.writing.starting import (
    Frontend,
    find_unfinished_run,
    names_run,
    resume_run,
    start_run,
)

from .listener import Listener, OnResult

if TYPE_CHECKING:
    from pandas import DataFrame

    from tclearn.simulation.coalition.outcome import RoundRow
    from tclearn.studies.results import StudyResults
    from tclearn.studies.threshold.result import FaultTolerance

_STOPPING: Final = "stopping after the current event"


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


def run_from_source(
    source: Source,
    out: Path | None,
    settings: Settings,
    seed: int | None,
    *,
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
    workers: int | None,
    resume: bool,
    on_result: OnResult | None,
) -> RunResult:
    """Start or resume a run. `tclearn.run` describes the arguments.

    Raises:
        KeyboardInterrupt: The run was interrupted; its recorded blocks are kept.
    """
    status, listener = Status(), Listener(on_result)
    frontend = Frontend(
        lambda _: nullcontext(_RunStatus(status, listener)),
        partial(listener.stopping, _STOPPING),
        EngineChoice(workers=workers),
    )
    has_changes = bool(settings) or seed is not None or data is not None
    with heartbeat(status):
        if resume and is_named(source) and names_run(str(source), out, has_changes=has_changes):
            _warn_of_unused_roles(roles)
            result = resume_run(Path(str(source)), frontend)
        else:
            default = default_path(RUNS_FOLDER, _read_name(source, "scenario", settings))
            if resume and out is None:  # now, because a frame is saved next to it
                out = find_unfinished_run(default)
            with (
                _choose_folder(out, default, resume=resume, has_frame=data is not None) as folder,
                _discarding_unused_frame(folder, data),
            ):
                if out is not None and folder != out:
                    taken, free = quote_word(str(out)), quote_word(str(folder))
                    write_stderr(f"{taken} already exists; this run is in {free}")
                document, overrides = _read_scenario(source, settings, data, roles, folder)
                result = start_run(
                    document,
                    folder,
                    frontend,
                    name=str(source) if data is None and is_named(source) else None,
                    settings=overrides,
                    seed=seed,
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
    source: Source,
    out: Path | None,
    settings: Settings,
    seed: int | None,
    workers: int | None,
    quick: bool,
    *,
    resume: bool,
    scheduler: Scheduler | None,
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
    on_result: OnResult | None = None,
) -> "StudyResults":
    """Run a study, given in any form; `tclearn.study` describes the arguments."""
    from tclearn.studies.definition.plan import plan_document
    from tclearn.studies.errors import StudyError
    from tclearn.studies.running import (
        STUDIES_FOLDER,
        StudyInterruptedError,
        run_study,
        study_command,
    )
    from tclearn.studies.storage.store import STUDY_FILE, SUMMARY_FILE

    from .study import StudyStatus, present_study

    if resume and out is None:
        raise StudyError("resume=True needs the folder of the study; give it as out")
    listener = Listener(on_result)
    options: dict[str, Any] = {"workers": workers}
    if isinstance(scheduler, str | Path):  # a Dask client has no command-line form
        options |= {"engine": "dask", "scheduler": scheduler}
    default = default_path(STUDIES_FOLDER, _read_name(source, "study", settings))
    with (
        heartbeat(Status()) as status,
        _choose_folder(out, default, resume=out is not None) as folder,
        _discarding_unused_frame(folder, data),
    ):
        document = read_python_source(source, "study", folder)
        overrides = to_cli_settings(settings, folder)
        if data is None:
            _warn_of_unused_roles(roles)
            planned = plan_document(document, with_seed(overrides, seed))
        else:
            from .study_frame import plan_on_frame

            planned = plan_on_frame(document, with_seed(overrides, seed), data, roles, folder)
        has_code = any(family.task.code for family in planned.families)
        if has_code and not resume and (folder / SUMMARY_FILE).exists():
            raise StudyError(
                f"{folder} contains a study, and custom code may read files that have changed "
                "since; if none has, keep its results with resume=True, or else choose another out"
            )
        if data is None and is_named(source):
            repeat = study_command(str(source), overrides, seed, **options)
        else:
            repeat = study_command(str(folder / STUDY_FILE), (), None, **options)
        try:
            with listener.stopping("stopping; finished work is saved") as stop:
                results = run_study(
                    planned,
                    folder,
                    resume=_is_occupied(folder),
                    quick=quick,
                    engine="local" if scheduler is None else "dask",
                    workers=workers,
                    scheduler=scheduler,
                    progress=StudyStatus(status),
                    stopped=stop.asked,
                    repeat=repeat,
                    on_result=None if on_result is None else listener.tell,
                    warn=write_stderr,
                )
        except StudyInterruptedError:
            also = " and resume=True" if has_code else ""
            write_stderr(f"to resume, call study() again with out={str(folder)!r}{also}")
            listener.raise_if_failed()
            signal.raise_signal(stop.signal() or signal.SIGINT)
            raise
    listener.raise_if_failed()
    return present_study(results)


def measure_tolerance_of_source(
    source: Source,
    out: Path | None,
    settings: Settings,
    seed: int | None,
    margin: float,
    seeds: int | None,
    workers: int | None,
    *,
    quick: bool,
    scheduler: Scheduler | None,
    resume: bool,
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
) -> "FaultTolerance":
    """Measure a scenario's fault thresholds. `tclearn.threshold` describes the arguments."""
    from tclearn.studies.running import StudyInterruptedError
    from tclearn.studies.threshold.measuring import default_folder, measure_tolerance

    from .tolerance import ThresholdStatus, present_tolerance

    default = default_folder(_read_name(source, "scenario", settings))
    advise = partial(_advise_resuming, "threshold")
    with (
        heartbeat(Status()) as status,
        _choose_folder(out, default, resume=resume) as folder,
        _discarding_unused_frame(folder, data),
    ):
        document, overrides = _read_scenario(source, settings, data, roles, folder)
        scenario = scenario_from(document, with_seed(overrides, seed))
        notes = announce_notes(document, scenario, write_stderr)
        try:
            with (
                document.locating(),
                stop_on_signal(_STOPPING) as stop,
                measure_tolerance(
                    scenario,
                    out if resume else folder,
                    margin=margin,
                    seeds=seeds,
                    quick=quick,
                    notes=notes,
                    resume=resume,
                    engine="local" if scheduler is None else "dask",
                    workers=workers,
                    scheduler=scheduler,
                    progress=ThresholdStatus(status),
                    stopped=stop.asked,
                    advise=advise,
                    warn=write_stderr,
                ) as unwritten,
            ):
                result = present_tolerance(unwritten)
        except StudyInterruptedError as advice:
            write_stderr(str(advice))
            signal.raise_signal(stop.signal() or signal.SIGINT)
            raise
    if stop.asked():
        write_stderr(repr(result))
        write_stderr(advise(result.path))
        signal.raise_signal(stop.signal() or signal.SIGINT)
    return result


def _read_scenario(
    source: Source,
    settings: Settings,
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
    folder: Path,
) -> tuple[Document, Sequence[str]]:
    """Return what a command would have read. Source code and a frame are saved next to `folder`."""
    document = read_python_source(source, "scenario", folder)
    overrides = to_cli_settings(settings, folder)
    if data is None:
        _warn_of_unused_roles(roles)
        return document, overrides
    from tclearn.simulation.runs.writing.dataframe_input import use_frame  # loads pandas

    return document, use_frame(document, data, folder, roles, overrides)


@contextmanager
def _discarding_unused_frame(folder: Path, frame: "DataFrame | None") -> Iterator[None]:
    """Delete the saved copy of a data frame if an error occurs before any result is written."""
    if frame is None:
        yield
        return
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
    """The time at which each entry of a folder was last written; empty if there is no folder."""
    return {path: path.lstat().st_mtime_ns for path in folder.glob("*")}


def _warn_of_unused_roles(roles: Mapping[str, str | None]) -> None:
    """Warn that `label`, `site` and `patient` are ignored without a data frame.

    The caller might otherwise believe that the results are for those columns.
    """
    for role, column in roles.items():
        if column is not None:
            write_stderr(
                f"'{role}' is ignored without a DataFrame; give 'data', or set data.{role}"
            )


def _read_name(source: Source, kind: Kind, settings: Settings) -> str:
    """Return the name of the scenario or study, which names the default folder of its results."""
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


@contextmanager
def _choose_folder(
    out: Path | None, default: Path, *, resume: bool, has_frame: bool = False
) -> Iterator[Path]:
    """Yield the output folder, and afterwards remove the new folders that are left empty.

    Unless work is resumed, the folder is created at once, so that no other call uses it.
    """

    def has_other_frame(path: Path) -> bool:
        return has_frame and os.path.lexists(f"{path}.csv")

    if (
        not resume
        and out is not None
        and out.is_dir()
        and not (_is_occupied(out) or has_other_frame(out))
    ):
        yield out  # the caller has made it
        return
    wanted = out or default
    new_folders = [parent for parent in wanted.parents if not os.path.lexists(parent)]
    if not resume:
        wanted = ResultDirectory.next_free(wanted, has_other_frame).path
        new_folders.insert(0, wanted)
    try:
        yield wanted
    finally:
        with suppress(OSError):  # it is not empty
            for folder in new_folders:
                folder.rmdir()


def _is_occupied(path: Path) -> bool:
    return any(path.iterdir()) if path.is_dir() else path.exists()
