"""Shows how often attackers swayed the vote on trained models, as a table and as a chart."""

from collections.abc import Mapping, Sequence
from typing import Final

from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.formatting.parts import Table
from tclearn.studies.threshold.result import RealVotes, VoteShare

from ..charts.chart import ChartAxis, Line, LineChart
from ..charts.palette import series

_EMPTY: Final = "\N{EN DASH}"


def tabulate_counts(votes: RealVotes) -> Table:
    """Tabulate the shares of lost and adopted models, with intervals and test scores."""
    rows = [
        (
            name,
            str(share.liars),
            f"{share.count} of {share.models}",
            _describe_share(share),
            _EMPTY if share.score is None else percent_of_one(share.score),
        )
        for name, shares in _name_series(votes).items()
        for share in shares
    ]
    columns = ("trained models", "attackers", "models", "share (95 % interval)", "test score")
    return Table(columns, rows, key="vote-counts")


def chart_votes(votes: RealVotes, hospital_count: int) -> LineChart:
    """Chart the shares of lost and adopted models against the number of attackers."""
    lines = []
    for number, (name, shares) in enumerate(_name_series(votes).items()):
        points = [share for share in shares if share.models]
        line = Line(
            name=name,
            x=tuple(point.liars for point in points),
            y=tuple(point.share for point in points),
            role=series(number),
            low=tuple(point.low for point in points),
            high=tuple(point.high for point in points),
            notes=tuple(
                f"{plural(point.liars, 'attacker')}: {_describe_share(point)}" for point in points
            ),
        )
        lines.append(line)
    return LineChart(
        key="votes",
        title="Honest models lost, and poisoned models adopted",
        about=f"Points pool {plural(votes.seeds, 'run')}. Bars are 95 % confidence intervals.",
        x=ChartAxis(f"attackers among {plural(hospital_count, 'hospital')}", whole=True),
        y=ChartAxis("share of models", 0, 1, percent=True),
        lines=tuple(lines),
    )


def _name_series(votes: RealVotes) -> Mapping[str, Sequence[VoteShare]]:
    named = {
        "honest models lost": votes.lost,
        "label flips adopted": votes.adopted,
        "worst attacks adopted": votes.adopted_worst,
    }
    return {name: shares for name, shares in named.items() if shares}


def _describe_share(vote: VoteShare) -> str:
    if vote.share is None:
        return _EMPTY
    return f"{percent_of_one(vote.share, 0)} ({vote.low * 100:.0f} to {vote.high * 100:.0f})"
