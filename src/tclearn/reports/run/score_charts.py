"""Charts of the final model's scores on the test set T, with intervals and baselines."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from tclearn.formatting.humanize import percent, plural
from tclearn.formatting.parts import Role, Table
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_parts.gain import Gain, GainRow, describe_rival, tabulate_gain
from tclearn.simulation.runs.summary_parts.held_out import BASELINE_NAMES, GUIDED_BASELINE_NAMES
from tclearn.simulation.runs.summary_parts.performance import (
    SCORES_FILE,
    SiteScore,
    describe_cut_off,
    describe_risk,
    describe_risk_offset,
    describe_score,
    name_metric,
)

from ..charts.chart import BarChart, Bars, ChartAxis
from ..page.parts import Absent, Part
from .curves import ROWS_MIN

SITES_MAX: Final = 12
"""The most sites in the chart; the table has all."""
GAINS_MAX: Final = 40
"""The most sites in the forest plot; the table has all."""
_ALL: Final = "whole test set"
_BASELINES: Final[Mapping[str, Role]] = {
    "pooled": "series-3",
    "local_with_global": "series-2",
    "local": "local",
    "global": "neutral",
}
_AT_SITES: Final[Mapping[str, Role]] = {
    "pooled": "series-3",
    "own_with_global": "series-2",
    "own": "local",
    "global": "neutral",
}
"""The baselines and their colours if the hospitals are sites: a site's own models replace the means
over all hospitals."""
_OWN_NAMES: Final = {"own": "own model", "own_with_global": "own model with public rows"}


def score_charts(run: RunResult) -> Iterator[Part]:
    """Yield a chart of all metrics on T, and one of the main metric by site.

    Raises:
        ReportError: The table of predictions is needed, and is missing or damaged.
    """
    performance = run.facts.performance
    stated = run.facts.test_score or {}
    if performance is None:  # it was not recorded, as for a dosing policy
        if "coalition" in stated:
            name = run.facts.test_score_name or "score"
            score = SiteScore(
                site=None,
                metric=name,
                row_count=None,
                score=stated["coalition"],
                interval=None,
                baselines=stated,
            )
            yield _chart(run, "test-scores", "Test score", name, {_ALL: score})
        return

    scores = _list_shown(run, performance.scores)
    pooled = {name_metric(entry.metric): entry for entry in scores if entry.site is None}
    if not pooled:
        yield Absent("The test scores", f"it has fewer than {ROWS_MIN} rows")
        return

    name, first = next(iter(pooled.items()))
    sites = [entry for entry in scores if entry.site is not None and entry.metric == first.metric]
    if len(pooled) > 1 or not sites:
        title = "Test Dice, by label" if run.scenario.task == "segmentation" else "Test scores"
        yield _chart(run, "test-scores", title, "score", pooled)
    if sites:
        largest = sorted(sites, key=lambda entry: -(entry.row_count or 0))[:SITES_MAX]
        by_site = {_ALL: first} | {str(entry.site): entry for entry in largest}
        which = "by site" if len(sites) <= SITES_MAX else f"at {SITES_MAX} of {len(sites)} sites"
        yield _chart(run, "site-scores", f"Test score, {which}", name, by_site)


def gain_parts(run: RunResult) -> Iterator[Part]:
    """Yield a forest plot and a table of who gains, without sites of too few test patients."""
    gain = run.facts.gain
    performance = run.facts.performance
    if gain is None or not gain.sites or performance is None:
        return
    shown = {score.site for score in _list_shown(run, performance.scores)}
    if None in shown:
        small_sites = {row.site for row in gain.sites if (row.row_count or 0) < ROWS_MIN}
        hidden = (small_sites | {score.site for score in performance.scores}) - shown
        if sites := [row for row in gain.sites if row.site not in hidden and row.gain is not None]:
            yield _chart_gains(gain, sites)
        # The totals of this table and of the test set differ by the sites that this one lacks,
        # and those whose scores are shown can be subtracted.
        whole, summed = performance.scores[0].row_count, gain.total.row_count
        outside = shown - {None, *(row.site for row in _list_summed(run))}
        known = sum(
            score.row_count or 0
            for score in performance.scores
            if score.metric == performance.scores[0].metric and score.site in outside
        )
        if whole is not None and summed is not None and 0 < whole - summed - known < ROWS_MIN:
            hidden.add(None)
        yield tabulate_gain(gain, hidden)


def _chart_gains(gain: Gain, sites: Sequence[GainRow]) -> BarChart:
    # By size: an order by the result would suggest a ranking that is mostly chance.
    largest = sorted(sites, key=lambda row: -(row.row_count or 0))[:GAINS_MAX]
    rows = (*largest, gain.total)
    names = tuple(row.site or "sites together" for row in rows)
    leads = [row.joining for row in rows]
    gains = Bars(
        name="gain",
        values=tuple((lead.gain or 0) / 10_000 for lead in leads),
        role="global",
        notes=tuple(f"{name}: {lead.answer}" for name, lead in zip(names, leads, strict=True)),
        low=tuple(lead.interval[0] / 10_000 if lead.interval else None for lead in leads),
        high=tuple(lead.interval[1] / 10_000 if lead.interval else None for lead in leads),
    )

    return BarChart(
        key="gains",
        title="Who gains",
        about=f"The coalition's lead over {describe_rival(gain)}. The chart shows {len(largest)} "
        f"of {len(gain.sites)} sites, with 95 % intervals where a site has enough patients.",
        x=ChartAxis(""),
        y=ChartAxis(f"{name_metric(gain.metric)} gained, in points"),
        categories=names,
        bars=(gains,),
        horizontal=True,
        dots=True,
        reference=("no gain", 0),
    )


def score_table(run: RunResult) -> Iterator[Table]:
    """Yield the table of every metric, on all of T and by site."""
    stated = run.facts.performance.scores if run.facts.performance else ()
    if not stated:
        return

    metrics = list(dict.fromkeys(entry.metric for entry in stated))
    shown = {
        (entry.site, entry.metric): describe_score(entry) for entry in _list_shown(run, stated)
    }
    rows = [
        (_ALL if site is None else site, *(shown.get((site, metric), "-") for metric in metrics))
        for site in dict.fromkeys(entry.site for entry in stated)
    ]

    about = "The final model's scores, with 95 % intervals where the test set has enough rows."
    if run.facts.performance and (cut_off := run.facts.performance.cut_off) is not None:
        about += f" The cut-off is the {describe_cut_off(cut_off)}."
    is_shown = (None, metrics[0]) in shown
    if is_shown and run.facts.performance and (risk := describe_risk(run.facts.performance)):
        about += f" Mean risk: {risk}."
    if run.facts.performance and (offset := run.facts.performance.risk_offset):
        about += f" The scores include a risk offset of {describe_risk_offset(offset)}."
    if len(shown) < len(stated):
        about += (
            f" Scores of fewer than {ROWS_MIN} rows are only in {SCORES_FILE}, and so are those "
            "that would reveal them by subtraction."
        )

    columns = ("site", *map(name_metric, metrics))
    if len(rows) == 1:  # a row for each metric fits a phone
        columns, rows = ("metric", _ALL), list(zip(columns[1:], rows[0][1:], strict=True))
    yield Table(
        columns, rows, key="site-scores", title="The coalition on the test set", about=about
    )


def _list_shown(run: RunResult, scores: Sequence[SiteScore]) -> list[SiteScore]:
    """Return the scores that may be shown without exposing fewer than `ROWS_MIN` rows.

    Scores that would reveal a hidden one by subtraction are dropped too. A run with arrivals or
    withdrawals states no row counts, so its predictions are counted instead.
    """
    counts = Counter[str | None]()
    if any(score.row_count is None for score in scores):
        table = run.predictions
        counts.update(table.get("site", ()))
        counts[None] = len(table)
    by_metric = defaultdict[str, dict[str | None, int]](dict)
    site_counts = Counter[str | None]()
    for score in scores:
        count = counts[score.site] if score.row_count is None else score.row_count
        by_metric[score.metric][score.site] = count
        site_counts[score.site] = max(site_counts[score.site], count)

    # A site's metrics follow from each other, so a site that covers another hides all of them.
    hidden_sites = _choose_hidden(site_counts, set())
    # The table of gains has a second total, of the hospitals' sites alone.
    in_gain = {row.site: site_counts[row.site] for row in _list_summed(run)}
    hidden_sites = _choose_hidden(site_counts, _choose_hidden(in_gain, hidden_sites))
    hidden = {metric: _choose_hidden(rows, hidden_sites) for metric, rows in by_metric.items()}
    return [score for score in scores if score.site not in hidden[score.metric]]


def _list_summed(run: RunResult) -> list[GainRow]:
    """The sites that count in the total of the gains."""
    return [row for row in (run.facts.gain.sites if run.facts.gain else ()) if row.gain is not None]


def _choose_hidden(counts: Mapping[str | None, int], given: set[str | None]) -> set[str | None]:
    """Return the sites to hide: those `given`, small ones, and more to reach `ROWS_MIN` rows.

    The next smallest sites are added until the hidden ones have that many rows together, because
    subtracting the shown sites from the whole test set (the key None) reveals their sum.
    """
    hidden = given | {site for site, count in counts.items() if count < ROWS_MIN}
    for site in sorted(filter(None, counts), key=counts.__getitem__):
        if 0 < sum(counts.get(other, 0) for other in hidden) < ROWS_MIN:
            hidden.add(site)
    return hidden


def _chart(
    run: RunResult, key: str, title: str, unit: str, rows: Mapping[str, SiteScore]
) -> BarChart:
    scores = rows.values()
    coalition = Bars(
        name="coalition",
        values=tuple(_fraction(score.score) for score in scores),
        role="global",
        notes=tuple(map(_describe, rows, scores, strict=False)),
        low=tuple(_fraction(score.interval[0]) if score.interval else None for score in scores),
        high=tuple(_fraction(score.interval[1]) if score.interval else None for score in scores),
    )

    names = _OWN_NAMES | (BASELINE_NAMES if run.facts.guide is None else GUIDED_BASELINE_NAMES)
    has_own = any("own" in score.baselines for score in scores)
    baselines = [
        Bars(
            names[name],
            tuple(_fraction(score.baselines.get(name)) for score in scores),
            role,
            tuple(f"{names[name]}: {percent(score.baselines.get(name))}" for score in scores),
        )
        for name, role in (_AT_SITES if has_own else _BASELINES).items()
        if any(name in score.baselines for score in scores)
    ]

    about = "The final model."
    if any(score.interval for score in scores):
        about += " Lines are its 95 % intervals."
    if has_own:
        about += " Each site trains its own models without the coalition."
    elif baselines:
        about += " The baselines train without a coalition; those of hospitals are averaged."

    return BarChart(
        key=key,
        title=title,
        about=about,
        x=ChartAxis(""),
        y=ChartAxis(unit, percent=True),
        categories=tuple(rows),
        bars=(coalition, *baselines),
        horizontal=True,
        dots=True,
    )


def _describe(name: str, score: SiteScore) -> str:
    rows = "" if score.row_count is None else f", {plural(score.row_count, 'row')}"
    return f"{name}{rows}\ncoalition: {describe_score(score)}"


def _fraction(score_ppm: int | None) -> float | None:
    return None if score_ppm is None else score_ppm / 1_000_000
