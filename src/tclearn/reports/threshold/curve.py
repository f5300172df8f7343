"""The opening figure of a threshold report: the test score against the share of attackers."""

from collections.abc import Iterator
from math import ceil

from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.studies.threshold.result import ModelScores, ToleranceFacts

from ..charts.chart import Band, ChartAxis, Line, LineChart
from ..charts.one_third import THIRD_MARK
from ..charts.palette import series
from .attack_words import word_attack
from .model import describe_attack, describe_points, name_metric


def chart_scores(facts: ToleranceFacts) -> LineChart | None:
    """Draw the scores under attack; None if no attack on the model was measured."""
    scores = facts.scores
    size = facts.hospitals
    if scores is None or scores.honest is None or size < 1:
        return None
    if scores.drops:
        lines = [_draw_worst(scores.honest, scores, size), *_draw_defence(facts)]
    else:
        lines = [*_draw_each_attack(scores.honest, scores, size)]
    if not lines:
        return None

    # The axis ends at a tick after the last point, so that a band which begins there shows.
    ledger_share = _find_ledger_share(facts)
    last = max(THIRD_MARK[1], ledger_share or 0, *(line.x[-1] for line in lines))
    end = min(1, ceil(10 * last + 0.5) / 10)
    least = scores.honest - scores.margin
    return LineChart(
        key="attacks",
        title="Test score under attack" + ("" if facts.extent == "complete" else " (provisional)"),
        about=" ".join(_describe_curve(facts, scores)),
        x=ChartAxis(f"share of attackers among {plural(size, 'hospital')}", 0, end, percent=True),
        y=ChartAxis(f"test {name_metric(scores)}", percent=True),
        lines=(
            *lines,
            Line(name="margin", x=(0, end), y=(least, least), role="rejected", look="theory"),
        ),
        bands=() if ledger_share is None else (Band("ledger fails", ledger_share, end),),
        reference=THIRD_MARK,
    )


def _find_ledger_share(facts: ToleranceFacts) -> float | None:
    """The least share of hospitals that forked or halted the ledger."""
    counts = (facts.thresholds[name].breaks for name in ("fork", "halt"))
    return min((count / facts.hospitals for count in counts if count is not None), default=None)


def _describe_curve(facts: ToleranceFacts, scores: ModelScores) -> Iterator[str]:
    yield f"Points are means of up to {plural(scores.seeds, 'seed')}."
    if any(drop.first_interval[0] is not None for drop in scores.drops):
        whom = "these" if any(drop.low_here is not None for drop in scores.drops) else "other"
        yield f"The bar of an attack is the 95 % interval of its cost, for {whom} patients."
    if facts.defence is not None and facts.defence.low is not None:
        yield "The bar of the defence is that of its gain, for other patients."
    if not all(drop.searched for drop in scores.drops):
        yield "At some points, attackers only repeated the worst attack found at another point."


def _add_to_score(score: float, change: float | None, sign: int = 1) -> float | None:
    return None if change is None else min(1.0, max(0.0, score + sign * change))


def _draw_worst(honest: float, scores: ModelScores, size: int) -> Line:
    """The score under the worst attack of each number, with the interval of its drop."""
    drops = scores.drops
    notes = (f"{describe_attack(drop)}: {percent_of_one(honest - drop.value)}" for drop in drops)
    return Line(
        name="worst attack found",
        x=(0, *(len(drop.hospitals) / size for drop in drops)),
        y=(honest, *(_add_to_score(honest, drop.value, -1) for drop in drops)),
        role=series(0),
        low=(None, *(_add_to_score(honest, drop.first_interval[1], -1) for drop in drops)),
        high=(None, *(_add_to_score(honest, drop.first_interval[0], -1) for drop in drops)),
        notes=(f"no attack: {percent_of_one(honest)}", *notes),
    )


def _draw_defence(facts: ToleranceFacts) -> Iterator[Line]:
    """The chosen defence, at the one number of attackers against which it was tried."""
    defence = facts.defence
    count = facts.thresholds["model"].breaks
    if defence is None or count is None:
        return
    gain = describe_points(defence.after - defence.before, defence.low, defence.high)
    yield Line(
        name="chosen defence",
        x=(count / facts.hospitals,),
        y=(defence.after,),
        role=series(2),
        look="points",
        symbol="diamond",
        low=(_add_to_score(defence.before, defence.low),),
        high=(_add_to_score(defence.before, defence.high),),
        notes=(f"{' '.join(defence.settings)} gains {gain}",),
    )


def _draw_each_attack(honest: float, scores: ModelScores, size: int) -> Iterator[Line]:
    """Draw each attack's mean scores, for a stored result that has no `drops`."""
    for number, (label, by_count) in enumerate(scores.attacked.items()):
        attack = word_attack(label)
        means = dict(sorted({0: honest, **by_count}.items()))
        notes = tuple(f"{attack}, {count}: {percent_of_one(mean)}" for count, mean in means.items())
        shares = tuple(count / size for count in means)
        yield Line(attack, shares, tuple(means.values()), series(number), notes=notes)
