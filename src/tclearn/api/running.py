"""Runs and studies as functions, for notebooks and programs."""

import os
import re
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from tclearn.config.overrides.python_overrides import Settings, to_cli_settings
from tclearn.config.overrides.seed_setting import with_seed
from tclearn.config.parsing.document import Document
from tclearn.config.parsing.source import UNNAMED, Kind, Source, is_named, read_python_source
from tclearn.config.scenario import Scenario
from tclearn.config.schema.fields import NAME_PATTERN
from tclearn.formatting.shell import command_line, quote_word
from tclearn.loading.data import scenario_warnings
from tclearn.loading.scenario import announce_notes, scenario_from
from tclearn.osutil.directories import ResultDirectory
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.engines.engine import Scheduler
from tclearn.osutil.portable_names import default_path
from tclearn.osutil.signals import Stop, stop_on_signal, write_stderr
from tclearn.simulation.runs import RUNS_FOLDER
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_text import repeat_command, strip_directories
from tclearn.simulation.runs.writing.running import run

if TYPE_CHECKING:
    from pandas import DataFrame

    from tclearn.studies.results import StudyResults
    from tclearn.studies.threshold.result import FaultTolerance


def run_from_source(
    source: Source,
    out: Path | None,
    settings: Settings,
    seed: int | None,
    data: "DataFrame | None" = None,
    roles: Mapping[str, str | None] = MappingProxyType({}),
    workers: int | None = None,
) -> RunResult:
    """Run a scenario in a free folder. `tclearn.run` describes the arguments.

    Raises:
        KeyboardInterrupt: The run was interrupted; its recorded blocks are kept.
    """
    engine = EngineChoice(workers=workers)
    name = _read_name(source, "scenario")
    with _claim(out, default_path(RUNS_FOLDER, name), has_frame=data is not None) as place:
        document = read_python_source(source, "scenario", place)
        if out is not None and place != out:
            write_stderr(
                f"{quote_word(str(out))} already exists; this run is in {quote_word(str(place))}"
            )
        chosen = with_seed(to_cli_settings(settings, place), seed)
        with _discarding_unused_frame(place, data):
            scenario, notes, remarks = _load_scenario(document, chosen, data, roles, place)
            with document.locating():
                for warning in dict.fromkeys((*scenario_warnings(scenario), *remarks)):
                    write_stderr(warning)
            repeat = None
            if data is None and is_named(source):
                repeat = command_line(
                    strip_directories(repeat_command(str(source), scenario, chosen))
                )
            with document.locating():
                result = run(
                    scenario,
                    place,
                    stopping=_catch_signals,
                    repeat=repeat,
                    notes=notes,
                    warn=write_stderr,
                    engine=engine,
                )
    if result.stopped_by is not None:
        write_stderr(f"the partial run is in {quote_word(str(result.path))}")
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
    scheduler: Scheduler | None,
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
) -> "StudyResults":
    """Run a study, given in any form; resume it if `out` is not empty."""
    from tclearn.studies.definition.plan import plan_document
    from tclearn.studies.running import (
        STUDIES_FOLDER,
        StudyInterruptedError,
        run_study,
        study_command,
    )
    from tclearn.studies.storage.store import STUDY_FILE

    from .study import present_study

    options: dict[str, object] = {"workers": workers}
    if isinstance(scheduler, str | Path):  # no command can name a client
        options |= {"engine": "dask", "scheduler": scheduler}
    default = default_path(STUDIES_FOLDER, _read_name(source, "study"))
    with nullcontext(out) if out else _claim(None, default) as place:
        document = read_python_source(source, "study", place)
        overrides = to_cli_settings(settings, place)
        if data is None:
            _warn_of_unused_roles(roles)
            planned = plan_document(document, with_seed(overrides, seed))
        else:
            from .study_frame import plan_on_frame

            with _discarding_unused_frame(place, data):
                planned = plan_on_frame(document, with_seed(overrides, seed), data, roles, place)
        if data is None and is_named(source):
            repeat = study_command(str(source), overrides, seed, **options)
        else:
            repeat = study_command(str(place / STUDY_FILE), (), None, **options)
        for note in planned.notes:
            write_stderr(note)
        try:
            with stop_on_signal("stopping; finished work is saved") as stop:
                results = run_study(
                    planned,
                    place,
                    resume=_is_taken(place),
                    quick=quick,
                    engine="local" if scheduler is None else "dask",
                    workers=workers,
                    scheduler=scheduler,
                    stopped=stop.asked,
                    repeat=repeat,
                )
        except StudyInterruptedError:
            write_stderr(f"to resume, call study() again with out={str(place)!r}")
            signal.raise_signal(stop.signal() or signal.SIGINT)
            raise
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
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
) -> "FaultTolerance":
    """Measure a scenario in a free folder. `tclearn.threshold` describes the arguments."""
    from tclearn.studies.running import STUDIES_FOLDER, StudyInterruptedError
    from tclearn.studies.threshold.measuring import measure_tolerance

    from .tolerance import present_tolerance

    name = _read_name(source, "scenario")
    with _claim(out, STUDIES_FOLDER / f"{name}-threshold") as place:
        document = read_python_source(source, "scenario", place)
        overrides = with_seed(to_cli_settings(settings, place), seed)
        with _discarding_unused_frame(place, data):
            scenario, notes, remarks = _load_scenario(document, overrides, data, roles, place)
        for remark in remarks:
            write_stderr(remark)
        try:
            with (
                _catch_signals() as stop,
                measure_tolerance(
                    scenario,
                    place,
                    margin=margin,
                    seeds=seeds,
                    quick=quick,
                    notes=notes,
                    workers=workers,
                    stopped=stop.asked,
                ) as unwritten,
            ):
                result = present_tolerance(unwritten)
        except StudyInterruptedError:
            signal.raise_signal(stop.signal() or signal.SIGINT)
            raise
    if stop.asked():
        write_stderr(repr(result))
        signal.raise_signal(stop.signal() or signal.SIGINT)
    return result


def _load_scenario(
    document: Document,
    settings: Sequence[str],
    data: "DataFrame | None",
    roles: Mapping[str, str | None],
    place: Path,
) -> tuple[Scenario, tuple[str, ...], list[str]]:
    """Return a scenario, its announced notes, and the remarks on a frame that replaces its data."""
    if data is None:
        _warn_of_unused_roles(roles)
        scenario = scenario_from(document, settings)
        return scenario, announce_notes(document, scenario, write_stderr), []

    from tclearn.loading.frame_check import review_frame
    from tclearn.simulation.runs.writing.dataframe_input import use_frame

    scenario = scenario_from(document, use_frame(document, data, place, roles, settings))
    notes = announce_notes(document, scenario, write_stderr)
    with document.locating():
        scenario, remarks = review_frame(scenario)
    return scenario, notes, remarks


@contextmanager
def _discarding_unused_frame(place: Path, frame: "DataFrame | None") -> Iterator[None]:
    """Remove the new copy of a frame if an error comes before any result needs it."""
    if frame is None:
        yield
        return
    from tclearn.simulation.runs.writing.dataframe_input import iter_frame_files  # loads pandas

    new_file = next(file for file in iter_frame_files(place) if not os.path.lexists(file))
    try:
        yield
    except BaseException:
        with suppress(OSError):
            if not _is_taken(place):
                new_file.unlink()
        raise


def _warn_of_unused_roles(roles: Mapping[str, str | None]) -> None:
    """Without a frame, the results could pass for those of another outcome or other sites."""
    for role, column in roles.items():
        if column is not None:
            write_stderr(f"'{role}' is ignored without a frame; give 'data', or set data.{role}")


def _read_name(source: Source, kind: Kind) -> str:
    """The name of the folder for a source's results, beside which code in a mapping is saved."""
    tree = source if isinstance(source, Mapping) else read_python_source(source, kind).tree
    name = str(tree.get(kind))
    return name if re.match(NAME_PATTERN, name) else UNNAMED


def _catch_signals() -> AbstractContextManager[Stop]:
    return stop_on_signal("stopping after the current event")


@contextmanager
def _claim(out: Path | None, default: Path, *, has_frame: bool = False) -> Iterator[Path]:
    """Create a folder, so that no other call takes it. One that stays empty is removed again."""

    def has_other_frame(path: Path) -> bool:
        return has_frame and os.path.lexists(f"{path}.csv")

    if out is not None and out.is_dir() and not (_is_taken(out) or has_other_frame(out)):
        yield out  # the caller has made it
        return
    wanted = out or default
    new_parents = [parent for parent in wanted.parents if not os.path.lexists(parent)]
    place = ResultDirectory.next_free(wanted, has_other_frame).path
    try:
        yield place
    finally:
        with suppress(OSError):  # it is not empty
            for folder in (place, *new_parents):
                folder.rmdir()


def _is_taken(path: Path) -> bool:
    return any(path.iterdir()) if path.is_dir() else path.exists()
