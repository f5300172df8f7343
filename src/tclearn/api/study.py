"""The progress of `tclearn.study`, and its result, which draws itself in a notebook."""

from tclearn.formatting.humanize import plural
from tclearn.formatting.markup import Markup
from tclearn.osutil.heartbeat import Status
from tclearn.studies.definition.family import Cell
from tclearn.studies.results import StudyResults
from tclearn.studies.scheduling.scheduler import Progress


class StudyStatus(Progress):
    """Counts the replications of each pass for the progress lines."""

    def __init__(self, status: Status) -> None:
        self._status = status
        self._count = 0
        self._pass = ""

    def begin_pass(self, runs_max: int | None) -> None:
        """Start counting anew."""
        self._count = 0
        self._pass = "" if runs_max is None else " in an early pass"

    def replications(self, cell: Cell, count: int) -> None:
        """Count replications that were computed or loaded."""
        self._count += count
        self._status.step = plural(self._count, "replication") + self._pass


class DrawnStudy(StudyResults):
    """The results of one study; each table is built on first use."""

    def _draw_figures(self) -> Markup:
        from tclearn.reports.notebook import embed_charts
        from tclearn.reports.page.parts import unfold_charts
        from tclearn.reports.study.report import draw_opening

        return embed_charts(unfold_charts([draw_opening(self.facts)]))


def present_study(results: StudyResults) -> DrawnStudy:
    """Return the results in a form that draws itself."""
    return DrawnStudy(results.path, results.summary)
