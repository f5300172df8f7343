"""Places the steps of a history in rows, so that every message points down.

Steps share a row if neither depends on the other, as with Lamport's logical clocks.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from textwrap import wrap
from typing import Final

from tclearn.analysis.history.steps import Step

ROW_US: Final = 200_000
"""The longest simulated time between two steps of one row."""
BOX_PX, LINE_PX = 22, 12
"""The height of a step's box, and of each line of its detail."""
GAP_PX, NARROW_GAP_PX = 34, 16
"""The space above a row that messages reach, and above any other."""
_DETAIL_CHARACTERS, _DETAIL_LINES_MAX = 21, 3


@dataclass(frozen=True, slots=True)
class Box:
    """A step with its position in a sequence diagram; lengths are in pixels."""

    step: Step
    top: int
    detail: tuple[str, ...]
    """The lines of text below the step's label."""
    opens_row: bool

    @property
    def bottom(self) -> int:
        """The vertical position of the box's lower edge."""
        return self.top + BOX_PX + LINE_PX * len(self.detail)


def place_steps(steps: Sequence[Step]) -> list[Box]:
    """The box of each step, in the order of the steps."""
    boxes: dict[int, Box] = {}
    bottom = 0
    for row in _divide(steps):
        top = bottom + (GAP_PX if any(step.received for step in row) else NARROW_GAP_PX)
        boxes |= {step.number: Box(step, top, _wrap(step.detail), step is row[0]) for step in row}
        bottom = max(boxes[step.number].bottom for step in row)
    return [boxes[step.number] for step in steps]


def _divide(steps: Sequence[Step]) -> list[list[Step]]:
    """Divide steps into rows.

    A step joins the earlier of the last two rows that it fits into, or else opens a new row.
    """
    rows: list[list[Step]] = []
    for step in steps:
        free = list(takewhile(partial(_fits, step), reversed(rows[-2:])))
        if free:
            free[-1].append(step)
        else:
            rows.append([step])
    return rows


def _fits(step: Step, row: Sequence[Step]) -> bool:
    origins = {message.origin for message in step.received}
    return (
        bool(step.lane)
        and all(other.lane not in ("", step.lane) and other.number not in origins for other in row)
        and (step.time_us or 0) - (row[0].time_us or 0) <= ROW_US
    )


def _wrap(detail: str) -> tuple[str, ...]:
    return tuple(wrap(detail, _DETAIL_CHARACTERS, max_lines=_DETAIL_LINES_MAX, placeholder=" …"))
