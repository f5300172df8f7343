"""Progress of long work: a bar on a terminal, an occasional line elsewhere."""

from time import monotonic
from typing import Any, Final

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

from tclearn.formatting.parts import Part
from tclearn.formatting.terminal import write
from tclearn.osutil.signals import write_stderr

from .output import console

SILENCE_MAX_S: Final = 60
"""Without a terminal, the longest time between two progress lines."""


class Bar(Progress):
    """The progress of running tasks."""

    def __init__(self, *columns: ProgressColumn, terminal: Console, hidden: bool) -> None:
        moves = terminal.is_terminal and not hidden
        super().__init__(*columns, console=terminal, transient=True, disable=not moves)
        self._speaks = not moves and not hidden
        self._spoke_s = monotonic()

    def tell(self, line: Part) -> None:
        """Print a line or a table above the bar."""
        self._spoke_s = monotonic()
        write(self.console, line)

    def step(self, what: str, done: int = 0, total: int | None = None) -> None:
        """Show the current step of work that has a single task."""
        if self.task_ids:
            self.update(self.task_ids[0], description=what, completed=done, total=total)
        else:
            self.add_task(what, completed=done, total=total)

    def update(self, task_id: TaskID, **changes: Any) -> None:
        """Change a task as `rich.progress.Progress` does."""
        super().update(task_id, **changes)
        self._speak(task_id)

    def advance(self, task_id: TaskID, advance: float = 1) -> None:
        """Advance a task as `rich.progress.Progress` does."""
        super().advance(task_id, advance)
        self._speak(task_id)

    def _speak(self, task_id: TaskID) -> None:
        if self._speaks and monotonic() - self._spoke_s >= SILENCE_MAX_S:
            self._spoke_s = monotonic()
            task = self._tasks[task_id]
            done = "" if task.total is None else f", {task.percentage:.0f} %"
            write_stderr(task.description + done)


def progress_bar(
    *, counted: bool = False, remaining: bool = False, on_stdout: bool = False, hidden: bool = False
) -> Bar:
    """Return a context manager that shows tasks until it is left.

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
