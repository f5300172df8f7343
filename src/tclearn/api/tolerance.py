"""The progress of `tclearn.threshold`, and its result, which prints itself."""

from collections.abc import Iterable

from tclearn.formatting.markup import Displayable, Markup
from tclearn.formatting.parts import Part
from tclearn.osutil.heartbeat import Status
from tclearn.reports.notebook import embed_charts
from tclearn.reports.threshold.report import draw_opening, write_tolerance
from tclearn.reports.threshold.summary import tolerance_parts
from tclearn.studies.threshold.progress import ToleranceProgress
from tclearn.studies.threshold.result import FaultTolerance

from .analyses import convert


class ThresholdStatus(ToleranceProgress):
    """Keeps the current step for the progress lines."""

    def __init__(self, status: Status) -> None:
        self._status = status

    def working(self, what: str) -> None:
        """Note the current step."""
        self._status.step = what


class PrintedTolerance(Displayable, FaultTolerance):
    """The numbers of attackers that a scenario tolerates, in printable form."""

    def parts(self, *, verbose: bool = False) -> Iterable[Part]:
        """Return what ``tclearn threshold`` prints, or prints with ``--verbose``."""
        return tolerance_parts(self, verbose=verbose)

    def _draw_figures(self) -> Markup:
        return embed_charts([draw_opening(self)])


def present_tolerance(result: FaultTolerance) -> PrintedTolerance:
    """Write a result's files and HTML report, and return the result in printable form."""
    write_tolerance(result)
    return convert(PrintedTolerance, result)
