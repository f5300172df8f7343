"""Chooses the cells that the search for a score's threshold runs next.

`estimation.margins` defines that threshold, and computes it from the finished cells.
"""

from dataclasses import dataclass, field, replace

from ..definition.family import Cell, Family
from ..estimation.estimates import Rows
from ..estimation.margins import count_seeds, judge_mean
from ..faults.idle_faults import describe_idle
from .job import Job


@dataclass(slots=True)
class MarginSearch:
    """A search for the fewest faulty hospitals that lower a score by more than the margin.

    It runs the control first. Then it tries every rival attack with each number of faulty
    hospitals, from the fewest on, until the mean drop of one exceeds the margin.
    """

    rivals: tuple[Family, ...]
    _control: Rows = ()
    _done_count: int = 0
    _is_over: bool = False
    _cells: list[Cell] = field(init=False)

    def __post_init__(self) -> None:
        cells = [cell for rival in self.rivals for cell in rival.cells()]
        attacked = [cell for cell in cells if cell.task.faulty]
        # Every attacked run needs a partner, so the control takes the most seeds of any cell.
        longest = max(cells, key=count_seeds)
        control = replace(self.family.cell(0), replications=longest.replications)
        self._cells = [control, *sorted(attacked, key=lambda cell: cell.task.faulty)]

    @property
    def family(self) -> Family:
        """The family whose cell without faulty hospitals is the control."""
        return self.rivals[0]

    def next(self) -> Cell | None:
        """The next cell to be done; None once the margin is broken, or after the last number."""
        if self._is_over or self._done_count == len(self._cells):
            return None
        return self._cells[self._done_count]

    def record_result(self, job: Job) -> None:
        """Record a finished cell, and end the search if it broke the margin or has no score."""
        rows = job.rows()
        self._control = self._control or rows
        self._done_count += 1
        decision = judge_mean(job.cell.question, rows, self._control)
        # If faults were idle, more faulty hospitals may include one that acts.
        self._is_over = decision == "broken" or (decision is None and not describe_idle(rows))
