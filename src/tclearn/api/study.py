"""The result of `tclearn.study`, which draws itself in a notebook."""

from tclearn.formatting.markup import Markup
from tclearn.studies.results import StudyResults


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
