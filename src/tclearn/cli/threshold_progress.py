"""Progress of ``tclearn threshold``: the current attack, and the table whenever it has changed."""

from tclearn.reports.tolerance import tolerance_table
from tclearn.studies.tolerance.measuring import ToleranceProgress
from tclearn.studies.tolerance.result import FaultTolerance

from .bar import Bar


class ThresholdProgress(ToleranceProgress):
    """Prints a provisional table when a number in it is new."""

    def __init__(self, bar: Bar) -> None:
        self._bar = bar
        self._shown: dict[str, int | None] = {}

    def working(self, what: str) -> None:
        """Show the current attack."""
        self._bar.step(what)

    def measured(self, result: FaultTolerance) -> None:
        """Print the table, unless it only confirms the last one."""
        numbers = {name: each.breaks for name, each in result.thresholds.items()}
        if numbers != self._shown and any(each.provisional for each in result.thresholds.values()):
            self._shown = numbers
            for part in "provisional:", tolerance_table(result.thresholds), "":
                self._bar.tell(part)
