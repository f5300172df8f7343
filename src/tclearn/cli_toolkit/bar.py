"""Progress of long work: a bar on a terminal, an occasional line elsewhere."""

from contextlib import ExitStack
from threading import RLock
from time import monotonic
from typing import Any, Final, Self

from rich.console import Console
from rich.progress import (
    BarColumn,
    MofNCompleteColumn,
    Progress,
    ProgressColumn,
    TaskID,
    TaskProgressColumn,
    TextColumn,
    TimeElapsedColumn,
    TimeRemainingColumn,
)

from tclearn.formatting.humanize import rough_time
from tclearn.formatting.parts import Part
from tclearn.formatting.terminal import write
from tclearn.osutil.heartbeat import SILENCE_MAX_S, Status, heartbeat
from tclearn.osutil.signals import write_stderr

from .output import console

_SPEED_PERIOD_S: Final = 86_400
"""The window for estimating the remaining time; rich's default of 30 s may contain no round."""


class Bar(Progress):
    """A progress bar that prints occasional lines instead if there is no terminal."""

    def __init__(self, *columns: ProgressColumn, terminal: Console, hidden: bool) -> None:
        is_animated = terminal.is_terminal and not hidden
        super().__init__(
            *columns,
            console=terminal,
            transient=True,
            disable=not is_animated,
            speed_estimate_period=_SPEED_PERIOD_S,
            get_time=monotonic,
        )
        self._shows_remaining = any(isinstance(column, TimeRemainingColumn) for column in columns)
        self._prints_lines = not is_animated and not hidden
        self._last_line_s = monotonic()
        self._line_lock = RLock()
        self._status = Status(is_quiet=hidden)
        self._beating = ExitStack()

    def __enter__(self) -> Self:
        self._beating.enter_context(heartbeat(self._status, self._beat))
        return super().__enter__()

    def __exit__(self, *error: Any) -> None:
        with self._beating:
            super().__exit__(*error)

    def tell(self, line: Part) -> None:
        """Print a line or a table above the bar."""
        if not self._shows_remaining:  # otherwise keep printing the remaining time
            self._last_line_s = monotonic()
        write(self.console, line)

    def warn(self, warning: str) -> None:
        """Print a warning, even if the bar is hidden."""
        if self.disable:
            write_stderr(warning)
        else:
            self.tell(f"tclearn: {warning}")

    def step(self, what: str, done: float = 0, total: float | None = None) -> None:
        """Show the description and progress of the current step, on a bar with a single task."""
        if self.task_ids:
            self.update(self.task_ids[0], description=what, completed=done, total=total)
        else:
            self.add_task(what, completed=int(done), total=total)

    def update(self, task_id: TaskID, **changes: Any) -> None:
        """Change a task as `rich.progress.Progress` does."""
        super().update(task_id, **changes)
        self._print_line_if_due(task_id)

    def advance(self, task_id: TaskID, advance: float = 1) -> None:
        """Advance a task as `rich.progress.Progress` does."""
        super().advance(task_id, advance)
        self._print_line_if_due(task_id)

    def _beat(self) -> float:
        """Print a progress line if one is due; return the seconds until the next is due.

        The heartbeat calls this, so lines appear even if no task changes.
        """
        self._print_line_if_due()
        return max(1, self._last_line_s + SILENCE_MAX_S - monotonic())

    def _print_line_if_due(self, task_id: TaskID | None = None) -> None:
        """Print a task's progress, by default the newest task's, unless a line was just printed."""
        with self._line_lock:
            if not self._prints_lines or monotonic() - self._last_line_s < SILENCE_MAX_S:
                return
            self._last_line_s = monotonic()
        details = []
        for task in [task for task in self.tasks if task_id in (None, task.id)][-1:]:
            self._status.step = task.description
            if task.total is not None:
                details.append(f"{task.percentage:.0f} %")
            if self._shows_remaining and (left_s := task.time_remaining):
                details.append(f"about {rough_time(left_s)} left")
        write_stderr(self._status.describe(*details))


def progress_bar(
    *, counted: bool = False, remaining: bool = False, on_stdout: bool = False, hidden: bool = False
) -> Bar:
    """Return a progress bar, which is visible while it is used as a context manager.

    Args:
        counted: Show "3/10" instead of a percentage.
        remaining: Also show an estimate of the remaining time.
        on_stdout: The lines above the bar are part of the result.
        hidden: Show nothing.
    """
    terminal = console(error=not on_stdout)
    terminal.quiet = hidden
    return Bar(
        TextColumn("{task.description}", markup=False),
        BarColumn(bar_width=24),
        MofNCompleteColumn() if counted else TaskProgressColumn(),
        TimeElapsedColumn(),
        *((TextColumn("left"), TimeRemainingColumn()) if remaining else ()),
        terminal=terminal,
        hidden=hidden,
    )
