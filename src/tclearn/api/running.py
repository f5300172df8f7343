"""Runs and studies as functions, for notebooks and programs."""

import os
import re
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import cache, partial
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final

from tclearn.config.overrides.python_overrides import Settings, to_cli_settings
from tclearn.config.overrides.seed_setting import with_seed
from tclearn.config.parsing.document import Document
from tclearn.config.scenario import Scenario
from tclearn.config.schema.fields import NAME_PATTERN
from tclearn.config.source import UNNAMED, Kind, Source, is_named, read_python_source
from tclearn.formatting.shell import command_line, quote_word
from tclearn.loading.data_review import review_data
from tclearn.loading.scenario import announce_notes, scenario_from
from tclearn.osutil.directories import ResultDirectory
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.engines.engine import Scheduler
from tclearn.osutil.heartbeat import Status, heartbeat
from tclearn.osutil.portable_names import default_path
from tclearn.osutil.signals import stop_on_signal, write_stderr
from tclearn.simulation.runs import RUNS_FOLDER
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_text import repeat_command, strip_directories
from tclearn.simulation.runs.writing.running import run

from .listener import Listener, OnResult

if TYPE_CHECKING:
    from pandas import DataFrame

    from tclearn.simulation.coalition.outcome import RoundRow
    from tclearn.studies.results import StudyResults
    from tclearn.studies.threshold.result import FaultTolerance

_STOPPING: Final = "stopping after the current event"


def run_from_source(
    source: Source,
    out: Path | None,
    settings: Settings,
    seed: int | None,
    data: "DataFrame | None" = None,
    roles: Mapping[str, str | None] = MappingProxyType({}),
    workers: int | None = None,
    on_result: OnResult | None = None,
) -> RunResult:
    """Run a scenario in an unused folder. `tclearn.run` describes the arguments.

    Raises:
        KeyboardInterrupt: The run was interrupted; its recorded blocks are kept.
    """
    engine = EngineChoice(workers=workers)
    listener = Listener(on_result)
    name = _read_name(source, "scenario")

    def report_block(row: "RoundRow") -> None:
        from tclearn.simulation.runs.writing.metrics import tabulate_round  # loads torch

        status.step = f"block {row.height}"
        listener.tell(tabulate_round(row))

    with (
        heartbeat(Status()) as status,
        _reserve_folder(out, default_path(RUNS_FOLDER, name), has_frame=data is not None) as folder,
    ):
        document = read_python_source(source, "scenario", folder)
        if out is not None and folder != out:
            write_stderr(
                f"{quote_word(str(out))} already exists; this run is in {quote_word(str(folder))}"
            )
        overrides = with_seed(to_cli_settings(settings, folder), seed)
        with _discarding_unused_frame(folder, data):
            scenario, notes = _load_scenario(document, overrides, data, roles, folder)
            with document.locating():
                review_data([scenario], write_stderr)
            repeat = None
            if data is None and is_named(source):
                repeat = command_line(
                    strip_directories(repeat_command(str(source), scenario, overrides))
                )
            with document.locating():
                result = run(
                    scenario,
                    folder,
                    report_block,
                    stopping=partial(listener.stopping, _STOPPING),
                    repeat=repeat,
                    notes=notes,
                    warn=write_stderr,
                    engine=engine,
                )
    if result.anchor_warning is not None:
        write_stderr(result.anchor_warning)
    if result.stopped_by is not None:
        write_stderr(f"the partial run is in {quote_word(str(result.path))}")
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
    default = default_path(STUDIES_FOLDER, _read_name(source, "study"))
    with (
        heartbeat(Status()) as status,
        nullcontext(out) if out else _reserve_folder(None, default) as folder,
        _discarding_unused_frame(folder, data),
    ):
        document = read_python_source(source, "study", folder)
        overrides = to_cli_settings(settings, folder)
        warn = cache(write_stderr)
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
        for note in planned.notes:
            warn(note)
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
                    warn=warn,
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
    from tclearn.studies.running import STUDIES_FOLDER, StudyInterruptedError
    from tclearn.studies.threshold.measuring import measure_tolerance

    from .tolerance import ThresholdStatus, present_tolerance

    default = STUDIES_FOLDER / f"{_read_name(source, 'scenario')}-threshold"
    place = nullcontext(out or default) if resume else _reserve_folder(out, default)
    with heartbeat(Status()) as status, place as folder, _discarding_unused_frame(folder, data):
        document = read_python_source(source, "scenario", folder)
        overrides = with_seed(to_cli_settings(settings, folder), seed)
        warn = cache(write_stderr)
        scenario, notes = _load_scenario(document, overrides, data, roles, folder)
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
                    advise=_advise_resuming_threshold,
                    warn=warn,
                ) as unwritten,
            ):
                result = present_tolerance(unwritten)
        except StudyInterruptedError as advice:
            write_stderr(str(advice))
            signal.raise_signal(stop.signal() or signal.SIGINT)
            raise
    if stop.asked():
        write_stderr(repr(result))
        write_stderr(_advise_resuming_threshold(result.path))
        signal.raise_signal(stop.signal() or signal.SIGINT)
    return result


def _load_scenario(
    document: Document,
    settings: Sequence[str],
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
    folder: Path,
) -> tuple[Scenario, tuple[str, ...]]:
    """Return the scenario and the notes already printed about it."""
    if data is None:
        _warn_of_unused_roles(roles)
    else:
        from tclearn.simulation.runs.writing.dataframe_input import use_frame  # loads pandas

        settings = use_frame(document, data, folder, roles, settings)
    scenario = scenario_from(document, settings)
    return scenario, announce_notes(document, scenario, write_stderr)


@contextmanager
def _discarding_unused_frame(folder: Path, frame: "DataFrame | None") -> Iterator[None]:
    """Delete the saved copy of a data frame if an error occurs before any result is written."""
    if frame is None:
        yield
        return
    from tclearn.simulation.runs.writing.dataframe_input import iter_frame_files  # loads pandas

    new_file = next(file for file in iter_frame_files(folder) if not os.path.lexists(file))
    try:
        yield
    except BaseException:
        with suppress(OSError):
            if not _is_occupied(folder):
                new_file.unlink()
        raise


def _warn_of_unused_roles(roles: Mapping[str, str | None]) -> None:
    """Warn that `label`, `site` and `patient` are ignored without a data frame.

    The caller might otherwise believe that the results are for those columns.
    """
    for role, column in roles.items():
        if column is not None:
            write_stderr(
                f"'{role}' is ignored without a DataFrame; give 'data', or set data.{role}"
            )


def _read_name(source: Source, kind: Kind) -> str:
    """Return the name of the scenario or study, which names the default folder of its results."""
    tree = source if isinstance(source, Mapping) else read_python_source(source, kind).tree
    name = str(tree.get(kind))
    return name if re.match(NAME_PATTERN, name) else UNNAMED


def _advise_resuming_threshold(folder: Path) -> str:
    return f"to resume, call threshold() again with out={str(folder)!r}, resume=True"


@contextmanager
def _reserve_folder(out: Path | None, default: Path, *, has_frame: bool = False) -> Iterator[Path]:
    """Create and yield an output folder, so no other call uses it; remove it if left empty."""

    def has_other_frame(path: Path) -> bool:
        return has_frame and os.path.lexists(f"{path}.csv")

    if out is not None and out.is_dir() and not (_is_occupied(out) or has_other_frame(out)):
        yield out  # the caller has made it
        return
    wanted = out or default
    new_parents = [parent for parent in wanted.parents if not os.path.lexists(parent)]
    folder_path = ResultDirectory.next_free(wanted, has_other_frame).path
    try:
        yield folder_path
    finally:
        with suppress(OSError):  # it is not empty
            for folder in (folder_path, *new_parents):
                folder.rmdir()


def _is_occupied(path: Path) -> bool:
    return any(path.iterdir()) if path.is_dir() else path.exists()
