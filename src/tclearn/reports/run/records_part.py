"""The section of a run's report on records that arrive over the years."""

from collections.abc import Iterator

from tclearn.config.schema.units import PPM
from tclearn.formatting.shell import command_line
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_parts.records import years_table

from ..charts.chart import ChartAxis, Line, LineChart
from ..charts.palette import series
from ..page.parts import PageSection


def records_section(run: RunResult) -> Iterator[PageSection]:
    """Yield the section with the scores year by year, if records arrived during the run."""
    records = run.facts.records
    if records is None or not records.years:
        return

    years = tuple(year.year for year in records.years)
    ours = tuple(year.coalition / PPM for year in records.years)
    theirs = tuple(year.first_data / PPM for year in records.years)
    chart = LineChart(
        key="arrivals",
        title="Test score over the years",
        about="The test set grows with every block. The baseline is the same hospitals, training "
        "and validating on their first block only. It has two-thirds quorums and no faults, "
        "governance requests, quarantine or secure aggregation, and it never adapts a norm bound.",
        x=ChartAxis("year", whole=True),
        y=ChartAxis("test score", percent=True),
        lines=(
            Line("this coalition", years, ours, series(0)),
            Line("first block only", years, theirs, series(1), symbol="square"),
        ),
    )

    words = "A hospital commits to each new block of records before it trains on it. To list them:"
    command = command_line(["tclearn", "ledger", "data-at", str(run.path), f"year {years[-1]}"])
    yield PageSection(
        key="records",
        title="Arriving records",
        words=words,
        parts=(chart, years_table(records)),
        command=command,
    )
