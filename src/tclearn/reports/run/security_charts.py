"""Six measures of a run's security, and the table of principles."""

from collections.abc import Iterator, Mapping, Sequence

from tclearn.analysis.assessment.run_measurements import RunMeasurements
from tclearn.analysis.assessment.security_scores import SecurityScore, score_security
from tclearn.formatting.parts import Role, Span, Table

from ..charts.chart import Bars, RadarChart
from ..charts.palette import series
from ..charts.svg_charts.radar import describe_share
from ..page.parts import Part
from .principles import Check, Cover, Principle, principles

_COVERS: dict[Cover, tuple[str, Role]] = {
    "covered": ("✓ covered", "accepted"),
    "partly": ("◐ partly", "undecided"),
    "uncovered": ("✕ uncovered", "rejected"),
}


def security_parts(measured: RunMeasurements, tolerated_loss_ppm: int | None) -> Iterator[Part]:
    """Yield the six measures of security with their formulas, and the table of principles."""
    metrics = score_security(measured)
    yield radar_chart([("this run", {metric.name: metric.value for metric in metrics})])
    yield _formulas(metrics)
    yield _principles(principles(measured, tolerated_loss_ppm))


def radar_chart(runs: Sequence[tuple[str, Mapping[str, float | None]]]) -> RadarChart:
    """The radar chart of the article on ZKFL-PQ, from the measures of each run by name."""
    axes = tuple(dict.fromkeys(name for _, measures in runs for name in measures))
    return RadarChart(
        key="dimensions",
        title="Security metrics",
        about="The inner ring is 0 %, and the outer one 100 %, the best value. Unmeasured values "
        "are not drawn.",
        axes=axes,
        series=tuple(
            Bars(name, tuple(map(measures.get, axes)), series(number))
            for number, (name, measures) in enumerate(runs)
        ),
    )


def _formulas(metrics: tuple[SecurityScore, ...]) -> Table:
    rows = tuple(
        (
            metric.name,
            Span(describe_share(metric.value), number=True),
            metric.sentence,
            Span(metric.formula, "neutral"),
        )
        for metric in metrics
    )
    columns = ("metric", "value", "in this run", "formula")
    return Table(columns, rows, key="formulas", title="Formulas and inputs")


def _principles(assessed: tuple[Principle, ...]) -> Table:
    rows = tuple(
        (
            f"{principle.number} {principle.name}",
            Span(*_COVERS[principle.cover]),
            principle.mechanism,
            "\n".join(map(_check, principle.checks)),
        )
        for principle in assessed
    )
    columns = ("principle", "this run", "mechanism", "metric")
    about = "EU, Ethics Guidelines for Trustworthy AI (2019), as far as a run can test them."
    return Table(columns, rows, key="principles", title="Principles of trustworthy AI", about=about)


def _check(check: Check) -> str:
    return f"{'✓' if check.met else '✕'} {check.asks}: {check.metric}"
