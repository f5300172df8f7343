"""The opening figure of a threshold report: the test score against the number of attackers."""

from collections.abc import Iterator
from dataclasses import replace
from math import inf
from typing import Final

from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.studies.threshold.result import ModelScores, ToleranceFacts

from ..charts.chart import Band, ChartAxis, Line, LineChart
from ..charts.palette import series
from .attack_words import word_attack
from .model import describe_attack, describe_points, name_metric

_OTHER_SAMPLE: Final = "allowing for a different sample of patients"


def chart_scores(facts: ToleranceFacts) -> LineChart | None:
    """Draw the scores under attack; None if no attack on the model was measured."""
    scores = facts.scores
    size = facts.hospitals
    if scores is None or scores.honest is None or size < 1:
        return None
    if scores.drops:
        worst = _draw_worst(scores.honest, scores)
        if facts.thresholds["model"].attackers is not None:  # a line would cover other numbers
            worst = replace(worst, look="points")
        lines = [worst, *_draw_defence(facts, scores.metric)]
    else:
        lines = [*_draw_each_attack(scores.honest, scores)]
    if not lines:
        return None

    # The band starts halfway between two numbers, and is wide enough for its label.
    counts = (facts.thresholds[name].breaks for name in ("fork", "halt"))
    start = min((max(0, count - 0.5) for count in counts if count is not None), default=None)
    end = max(1.25 * (start or 0), (start or 0) + 1, *(line.x[-1] + 0.5 for line in lines))
    least = scores.honest - scores.margin
    return LineChart(
        key="attacks",
        title="Test score under attack" + ("" if facts.extent == "complete" else " (provisional)"),
        about=" ".join(_describe_curve(facts, scores)),
        x=ChartAxis(f"attackers among {plural(size, 'hospital')}", 0, end, whole=True),
        y=ChartAxis(f"test {name_metric(scores)}", percent=True),
        lines=(
            *lines,
            Line("lowest tolerated score", (0, end), (least, least), "rejected", look="theory"),
        ),
        bands=() if start is None else (Band("ledger fails", start, end),),
    )


def _describe_curve(facts: ToleranceFacts, scores: ModelScores) -> Iterator[str]:
    yield f"Each point is the mean of up to {plural(scores.seeds, 'run')}."
    if any(drop.first_interval[0] is not None for drop in scores.drops):
        is_here = any(drop.low_here is not None for drop in scores.drops)
        sample = "on these patients" if is_here else _OTHER_SAMPLE
        yield f"Blue error bars are 95 % confidence intervals of the attack's effect, {sample}."
    if facts.defence is not None and facts.defence.low is not None:
        yield f"The green one is the interval of the defence's effect, {_OTHER_SAMPLE}."
    if not all(drop.searched for drop in scores.drops):
        yield "Some points only repeated the worst attack found with another number of attackers."


def _add_to_score(
    score: float, change: float | None, metric: str | None, sign: int = 1
) -> float | None:
    least = -inf if metric == "r2" else 0.0
    most = inf if metric == "likelihood" else 1.0
    return None if change is None else min(most, max(least, score + sign * change))


def _draw_worst(honest: float, scores: ModelScores) -> Line:
    """Return the line of scores under the worst attack, by number of attackers, with intervals."""
    drops, metric = scores.drops, scores.metric
    notes = (f"{describe_attack(drop)}: {percent_of_one(honest - drop.value)}" for drop in drops)
    return Line(
        name="worst attack found",
        x=(0, *(len(drop.hospitals) for drop in drops)),
        y=(honest, *(_add_to_score(honest, drop.value, metric, -1) for drop in drops)),
        role=series(0),
        low=(None, *(_add_to_score(honest, drop.first_interval[1], metric, -1) for drop in drops)),
        high=(None, *(_add_to_score(honest, drop.first_interval[0], metric, -1) for drop in drops)),
        notes=(f"no attack: {percent_of_one(honest)}", *notes),
    )


def _draw_defence(facts: ToleranceFacts, metric: str | None) -> Iterator[Line]:
    """Yield the suggested defence's point, at the one number of attackers that it faced."""
    defence = facts.defence
    count = facts.thresholds["model"].breaks
    if defence is None or count is None:
        return
    gain = describe_points(defence.after - defence.before, defence.low, defence.high)
    yield Line(
        name="with the suggested defence",
        x=(count,),
        y=(defence.after,),
        role=series(2),
        look="points",
        symbol="diamond",
        low=(_add_to_score(defence.before, defence.low, metric),),
        high=(_add_to_score(defence.before, defence.high, metric),),
        notes=(f"{' '.join(defence.settings)} gains {gain}",),
    )


def _draw_each_attack(honest: float, scores: ModelScores) -> Iterator[Line]:
    """Draw each attack's mean scores, for a stored result that has no `drops`."""
    for number, (label, by_count) in enumerate(scores.attacked.items()):
        attack = word_attack(label)
        means = dict(sorted({0: honest, **by_count}.items()))
        notes = tuple(f"{attack}, {count}: {percent_of_one(mean)}" for count, mean in means.items())
        yield Line(attack, tuple(means), tuple(means.values()), series(number), notes=notes)
