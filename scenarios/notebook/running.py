"""What `import tclearn` does for a notebook or a program: the same as the command, as functions."""

import signal
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from ..errors import MisfitError
from ..runs import RUNS_FOLDER
from ..runs.results import RunResult
from ..runs.running import run
from ..runs.words import repeating, without_places
from ..scenario.given import Source, checked, document_given, is_text, misfit, name_given
from ..scenario.own_objects import Settings, as_typed
from ..system.directories import numbered
from ..system.signals import Stop, say, stop_on_signal
from ..text.shell import command_line, shell_word

if TYPE_CHECKING:
    from pandas import DataFrame

    from ..studies.results import StudyResults


def run_given(
    source: Source,
    out: Path | None,
    settings: Settings,
    seed: int | None,
    data: "DataFrame | None" = None,
    roles: Mapping[str, str | None] = MappingProxyType({}),
) -> RunResult:
    """Run a scenario, however it is given, in a folder that is free.

    Args:
        source: A name, a path, text or keys and values.
        out: The folder; if it is taken, the next number behind its name.
        settings: What is changed.
        seed: Replaces that of the scenario.
        data: Learned from in the place of the scenario's data.
        roles: The columns `label`, `site` and `patient` of it.

    Raises:
        KeyboardInterrupt: Somebody interrupted it; what was recorded is kept.
    """
    suffixes = ("",) if data is None else ("", ".csv")
    place = _free(out or RUNS_FOLDER / name_given(source), suffixes)
    if out is not None and place != out:
        say(f"{shell_word(str(out))} is taken; this run is in {shell_word(str(place))}")
    chosen = as_typed(settings, place)
    if seed is not None:
        chosen = (*chosen, f"seed={seed}")
    if data is not None:
        from ..runs.frame import written

        chosen = (*written(data, Path(f"{place}.csv"), roles), *chosen)
    document = document_given(source, chosen, place)
    scenario = checked(document)
    repeat = None
    if data is None and not isinstance(source, Mapping) and not is_text(source):
        repeat = command_line(without_places(repeating(str(source), scenario, chosen)))
    try:
        result = run(scenario, place, stopping=_stopping, repeat=repeat)
    except MisfitError as error:
        raise misfit(error, document) from None
    if result.stopped_by is not None:
        say(f"what was recorded is in {shell_word(str(result.path))}")
        signal.raise_signal(result.stopped_by)
    return result


def _stopping() -> AbstractContextManager[Stop]:
    return stop_on_signal("stopping; the event under way ends first")


def _free(place: Path, suffixes: Sequence[str]) -> Path:
    """The first numbered folder that is free, together with the files next to it."""
    return next(
        path
        for path in numbered(place)
        if not any(_is_taken(Path(f"{path}{suffix}")) for suffix in suffixes)
    )


def _is_taken(path: Path) -> bool:
    return any(path.iterdir()) if path.is_dir() else path.exists()


def study_given(
    source: str | Path, out: Path, settings: Settings, seed: int | None, workers: int | None
) -> "StudyResults":
    """Run a study, or resume it if `out` exists."""
    from ..studies.plan import plan
    from ..studies.running import StudyInterruptedError, run_study, study_command
    from ..studies.source import load

    overrides = as_typed(settings, out)
    planned = plan(load(source, overrides if seed is None else (*overrides, f"seed={seed}")))
    repeat = study_command(str(source), overrides, seed, workers=workers)
    try:
        with stop_on_signal("stopping; what is computed is kept") as stop:
            return run_study(
                planned,
                out,
                resume=out.exists(),
                workers=workers,
                stopped=stop.asked,
                repeat=repeat,
            )
    except StudyInterruptedError:
        signal.raise_signal(stop.signal() or signal.SIGINT)
        raise
