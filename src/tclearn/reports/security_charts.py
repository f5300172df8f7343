"""Six measures of a run's security, and the table of principles."""

from collections.abc import Iterator

from tclearn.analysis.run_measurements import RunMeasurements
from tclearn.analysis.security_scores import SecurityScore, score_security
from tclearn.formatting.humanize import percent_of_one
from tclearn.formatting.parts import Role, Span, Table

from .chart import BarChart, Bars, ChartAxis
from .page_parts import Part
from .principles import Check, Cover, Principle, principles

_COVERS: dict[Cover, tuple[str, Role]] = {
    "covered": ("✓ covered", "accepted"),
    "partly": ("◐ partly", "undecided"),
    "uncovered": ("✕ uncovered", "rejected"),
}


def security_parts(measured: RunMeasurements, tolerated_loss_ppm: int | None) -> Iterator[Part]:
    """The six measures with their formulas, and the principles."""
    metrics = score_security(measured)
    if scored := tuple(each for each in metrics if each.value is not None):
        yield _bars(scored)
    yield _formulas(metrics)
    yield _principles(principles(measured, tolerated_loss_ppm))


def _bars(metrics: tuple[SecurityScore, ...]) -> BarChart:
    notes = tuple(f"{each.name}: {_share(each.value)}\n{each.formula}" for each in metrics)
    return BarChart(
        "dimensions",
        "Measures of security",
        "100 % is the best possible value. An empty row is 0 %; what was not measured has no row.",
        ChartAxis(""),
        ChartAxis("", 0.0, 1.0, percent=True),
        tuple(each.name for each in metrics),
        (Bars("this run", tuple(each.value for each in metrics), "global", notes),),
        lying=True,
    )


def _formulas(metrics: tuple[SecurityScore, ...]) -> Table:
    rows = tuple(
        (
            each.name,
            Span(_share(each.value), number=True),
            each.sentence,
            Span(each.formula, "neutral"),
        )
        for each in metrics
    )
    columns = ("measure", "value", "", "formula")
    return Table(columns, rows, key="formulas", title="Formulas and inputs")


def _principles(assessed: tuple[Principle, ...]) -> Table:
    rows = tuple(
        (
            f"{each.number} {each.name}",
            Span(*_COVERS[each.cover]),
            each.mechanism,
            "\n".join(map(_check, each.checks)),
        )
        for each in assessed
    )
    columns = ("principle", "this run", "mechanism", "metric")
    about = "EU, Ethics Guidelines for Trustworthy AI (2019), as far as a run can test them."
    return Table(columns, rows, key="principles", title="Principles of trustworthy AI", about=about)


def _check(check: Check) -> str:
    return f"{'✓' if check.met else '✕'} {check.asks}: {check.metric}"


def _share(value: float | None) -> str:
    return "not measured" if value is None else percent_of_one(value, 0)
