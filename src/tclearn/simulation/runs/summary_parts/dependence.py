"""What each value of a run's summary depends on, which tells an audit when to compare it.

Every field of `Summary` has a mark, as in ``seed: Annotated[int, DependsOn.INPUTS]``. The mark
covers everything inside the field, except what has a mark of its own. A value that is added to a
section is therefore compared like the rest of that section.
"""

from collections.abc import Sequence
from dataclasses import dataclass, fields, is_dataclass
from enum import Flag, auto
from types import NoneType
from typing import Annotated, Any, get_args, get_origin


class DependsOn(Flag):
    """What must be equal in two simulations, so that a value of their summaries is equal."""

    INPUTS = auto()
    """Only the scenario and the data. Rounding can change only its last digits."""
    FINAL_MODEL = auto()
    """The model that is scored on the test set T. Rounding can move its scores a little."""
    BASELINES = auto()
    """The models that are trained for comparison, which no block confirms."""
    FURTHER_TRAINING = auto()
    """Trainings after the run, whose rounding an audit does not measure."""
    BLOCKS = auto()
    """Every block and its timing, which other versions or kernels need not reproduce."""
    WORDING = auto()
    """The source code of tclearn, because any version may reword a message."""
    PROCESS = auto()
    """The process that made the run, which cannot be reproduced."""


@dataclass(frozen=True, slots=True)
class Entry:
    """Gives one key of a mapping in the summary another `DependsOn` mark than its other keys."""

    key: str
    depends_on: DependsOn


def find_mark(hint: Any, path: Sequence[str | int]) -> DependsOn | None:
    """Return the `DependsOn` mark of the value at `path` (keys and indices) in the type `hint`.

    The innermost mark along the path applies; None if there is none.
    """
    marks: list[object] = []
    if get_origin(hint) is Annotated:
        hint, *marks = get_args(hint)
    own = next((mark for mark in marks if isinstance(mark, DependsOn)), None)
    if not path:
        return own
    for mark in marks:
        if isinstance(mark, Entry) and mark.key == path[0]:
            return mark.depends_on
    return find_mark(_find_item_type(hint, path[0]), path[1:]) or own


def _find_item_type(hint: Any, key: str | int) -> Any:
    """The type of an item of a dataclass, tuple or mapping; None if there is no such item."""
    if is_dataclass(hint):
        return next((field.type for field in fields(hint) if field.name == key), None)
    arguments = get_args(hint)
    if NoneType in arguments:  # an optional value
        return _find_item_type(arguments[0], key)
    if get_origin(hint) is tuple and isinstance(key, int):
        return arguments[0 if ... in arguments else key]
    return arguments[-1] if arguments else None
