"""Records the digests of a scenario's files in advance, so that workers read the same versions.

Such a recorded digest is a "pin". Reading a pinned file fails if it has changed since.
"""

from collections.abc import Collection, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tclearn.config.inputs.pinning import Pins, current_pins, file_input
from tclearn.config.scenario import Scenario
from tclearn.config.schema.models import ModuleModel
from tclearn.config.user_code.plugin_checkpoints import find_input_checkpoints, may_write
from tclearn.config.user_code.plugin_homes import CHECKPOINT, checkpoint_input
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.text import format_names

from .data_digest import source_input
from .scenario import is_data, iter_files


def pin_files(scenario: Scenario, code: Collection[str]) -> Pins:
    """Pin the files that a scenario names, and the checkpoints of some Python files.

    The code itself needs no pin, because workers receive its content.
    """
    inputs = [
        source_input(scenario.data, file) if is_data(field) else file_input(file)
        for field, file in iter_files(scenario)
        if not is_plugin(file.name)
    ]
    inputs += [
        file_input(withdrawal.file)
        for withdrawal in scenario.withdraw
        if withdrawal.file is not None
    ]
    pins = {source.key: source.try_pin() for source in inputs}
    return {**pins, **pin_checkpoints(code, scenario)}


def pin_checkpoints(code: Collection[str], scenario: Scenario) -> Pins:
    """Pin the checkpoints that some Python files name, and those of a scenario's model.

    If any of the code may write, none is pinned: early stopping reads what it has saved itself.
    """
    paths = _list_checkpoints(code, scenario)
    if not paths or _find_writer(code, scenario):
        return {}
    return {source.key: source.try_pin() for source in map(checkpoint_input, paths)}


def note_unpinned(code: Collection[str], scenario: Scenario) -> Iterator[str]:
    """Warn if checkpoints are not checked for changes, because custom code may write files."""
    names = sorted({path.name for path in _list_checkpoints(code, scenario)})
    if names and (writer := _find_writer(code, scenario)):
        yield (
            f"{writer.name} may write files, so changes to {format_names(names)} are not checked; "
            "give all workers the same inputs, and save to temporary files, which they do not share"
        )


def _find_writer(code: Iterable[str], scenario: Scenario) -> Path | None:
    files = [*map(Path, code), *(file for _, file in iter_files(scenario))]
    return next(filter(may_write, files), None)


def _list_checkpoints(code: Iterable[str], scenario: Scenario) -> list[Path]:
    paths = [path for file in code for path in find_input_checkpoints(Path(file), ())]
    if isinstance(model := scenario.model, ModuleModel):
        paths += find_input_checkpoints(Path(model.file), model.arguments.values())
    # The string of `HERE / "body.pt"` also leads there from this working directory, if that is the
    # code's folder. A worker has another one.
    absolute_paths = {path.resolve() for path in paths if path.is_absolute()}
    return [path for path in paths if path.is_absolute() or path.resolve() not in absolute_paths]


@contextmanager
def checkpoints_unchanged() -> Iterator[None]:
    """Fail if a pinned checkpoint changes during the block; custom code may read it any time."""
    paths = [Path(key.path) for key in current_pins() if key.reading == CHECKPOINT]
    with ExitStack() as stack:
        for path in paths:
            stack.enter_context(checkpoint_input(path).unchanged())
        yield
