"""Progress of ``tclearn threshold``: the current attack, the time left, and each new table."""

from tclearn.reports.threshold.text import UNANIMITY, tolerance_table
from tclearn.studies.threshold.progress import ToleranceProgress
from tclearn.studies.threshold.result import FaultTolerance

from .bar import Bar


class ThresholdProgress(ToleranceProgress):
    """Prints a provisional table when a number of the ledger is new."""

    def __init__(self, bar: Bar) -> None:
        self._bar = bar
        self._task = bar.add_task("starting", total=None)
        self._shown: dict[str, int | None] = {}

    def working(self, what: str) -> None:
        """Show the current attack."""
        self._bar.update(self._task, description=what)

    def advanced(self, done: float, total: float) -> None:
        """Move the bar, from which the time left follows."""
        self._bar.update(self._task, completed=done, total=total)

    def measured(self, result: FaultTolerance) -> None:
        """Print the table, unless it only confirms the last one."""
        numbers = {name: row.breaks for name, row in result.thresholds.items() if name != "model"}
        if numbers != self._shown and any(each.provisional for each in result.thresholds.values()):
            self._shown = numbers
            table = tolerance_table(
                result.thresholds, len(result.scenario.hospitals), result.scores
            )
            for part in "provisional:", table, UNANIMITY, "":
                self._bar.tell(part)
