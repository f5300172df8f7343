"""The HTML report of `tclearn compare`: the key facts of each run, and then all measures."""

from tclearn.analysis.replay.comparison import Comparison
from tclearn.formatting.humanize import join_names
from tclearn.formatting.shell import command_line

from .console.compare import (
    DESIGN_LEGEND,
    LEGEND,
    comparison_table,
    describe_alterations,
    describe_failures,
    describe_parting,
    describe_unaudited,
    design_table,
    name_runs,
)
from .page.parts import Page, PageSection, Part, Verdict
from .run.security_charts import radar_chart

_TITLE_MAX = 80
"""The most characters of a title that names the runs."""


def comparison_page(comparison: Comparison) -> Page:
    """Lay out runs side by side."""
    names = name_runs(comparison.runs)
    security = comparison.sections.get("security", ())
    measures = [
        (name, {row.name: _fraction(row.values[number]) for row in security})
        for number, name in enumerate(names)
    ]

    parting = "" if comparison.parting is None else f" {describe_parting(comparison.parting)}"
    about = f"{LEGEND}.{parting} The security metrics are not a proof of security."
    radar = [radar_chart(measures)] if security else []
    parts: tuple[Part, ...] = (comparison_table(comparison), *radar)
    title = join_names(names)
    altered = describe_alterations(comparison)
    doubts = "\n".join((*altered, *describe_unaudited(comparison)))
    verdict = Verdict("unsure", "Not audited", doubts) if doubts else None
    return Page(
        kicker="tclearn · comparison",
        title=title if len(title) <= _TITLE_MAX else f"A comparison of {len(names)} runs",
        story=describe_failures(comparison),
        description=f"{DESIGN_LEGEND} Scores, epsilon and costs are not audited.",
        verdict=Verdict("bad", "Audit: INVALID", doubts) if altered else verdict,
        opens_with_verdict=True,
        sections=(
            PageSection("runs", "All metrics", about, parts, is_stated=True, is_folded=True),
        ),
        repeat=(("repeat", command_line(["tclearn", "compare", *comparison.runs])),),
        picture=design_table(comparison),
    )


def _fraction(score_ppm: object) -> float | None:
    return score_ppm / 1_000_000 if isinstance(score_ppm, int) else None
