"""The page of a comparison: the radar chart of the runs, and the table of the terminal."""

from collections.abc import Iterator, Sequence

from tclearn.analysis.replay.comparison import Comparison, ComparisonRow
from tclearn.formatting.humanize import join_names, plural
from tclearn.formatting.shell import command_line

from .console.compare import LEGEND, comparison_table, describe_forks, format_value, name_runs
from .page.parts import Page, PageSection
from .run.security_charts import radar_chart


def comparison_page(comparison: Comparison) -> Page:
    """Lay out runs side by side."""
    names, security = name_runs(comparison.runs), comparison.sections.get("security", ())
    measures = [
        (name, {row.name: _fraction(row.values[number]) for row in security})
        for number, name in enumerate(names)
    ]
    parting = "" if comparison.parting is None else f" {comparison.parting.sentence}"
    table = comparison_table(comparison)
    return Page(
        kicker="tclearn · comparison",
        title=join_names(names) if len(names) <= 3 else plural(len(names), "run"),
        story=" ".join(_describe_differences(comparison, names)),
        description="The measures rest on results stated by the runs, and prove nothing. The "
        "report of each run has their formulas, and the result of its audit.",
        verdict=None,
        facts=(),
        sections=(
            PageSection("runs", "Side by side", f"{LEGEND}.{parting}", (table,), is_stated=True),
        ),
        repeat=(("repeat", command_line(["tclearn", "compare", *comparison.runs])),),
        picture=radar_chart(measures) if security else None,
    )


def _fraction(score_ppm: object) -> float | None:
    return score_ppm / 1_000_000 if isinstance(score_ppm, int) else None


def _describe_differences(comparison: Comparison, names: Sequence[str]) -> Iterator[str]:
    """Yield sentences that name the forked runs, and the best in each measure of security."""
    if forks := describe_forks(comparison):
        yield forks
    leads: dict[tuple[int, ...], list[ComparisonRow]] = {}
    for row in comparison.sections.get("security", ()):
        if row.best:
            leads.setdefault(row.best, []).append(row)
    for best, rows in leads.items():
        subject = join_names([names[each] for each in best])
        measures = [f"{row.name} ({format_value(row.values[best[0]], row)})" for row in rows]
        yield f"{subject} {'leads' if len(best) == 1 else 'lead'} in {join_names(measures)}."
    if not leads:
        yield "No run leads in a measure of security."
