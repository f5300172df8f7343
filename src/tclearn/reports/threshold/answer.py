"""The answer of `tclearn threshold`: a table by the number of attackers, and one sentence."""

from collections.abc import Mapping
from itertools import groupby
from math import inf
from typing import Final

from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.formatting.parts import Table, Text, bad, good, spans, strip_styles, unsure
from tclearn.studies.threshold.result import Certainty, ModelScores, ScoreDrop, Tolerance

from .harms import count_harming, state_harms
from .model import describe_points, explain_unmeasured, name_metric

_EFFECTS: Final = {
    "halt": "halts",
    "fork": "forks",
    "reject": "rejects good models",
    "accept": "accepts bad models",
}


def state_answer(rows: Mapping[str, Tolerance], size: int, scores: ModelScores | None) -> str:
    """Say what the ledger and the model of `size` hospitals tolerate, and which harm remains."""
    model = rows["model"]
    if not model.certainty.has_number:
        return f"{state_ledger(rows, size)}; the model's threshold is unknown{state_harms(scores)}"
    verb = "tolerates" if model.certainty.is_settled else "may tolerate"
    tolerated = word_tolerated(model)
    if model.attackers is not None:
        tolerated = plural(model.attackers, "attacker")
        if model.breaks is not None:
            verb = "may not tolerate" if model.may_tolerate_break else "does not tolerate"
    of_model = f"the model's {name_metric(scores)} {verb} {tolerated}"
    least, most = model.tolerated_here or (0, 0)
    if (
        least != most and model.attackers is None
    ):  # a bare range or bound reads as that of the score
        is_one = least == 1 and model.certainty is Certainty.LOWER_BOUND
        of_model += " attacker" if is_one else " attackers"
    harms = state_harms(scores, "but" if model.tolerated else "and")
    return f"{state_ledger(rows, size)}; {of_model}{harms}"


def state_ledger(rows: Mapping[str, Tolerance], size: int) -> str:
    """Say in a clause how many attackers the ledger of `size` hospitals tolerates."""
    weakest = find_weakest_of_ledger(rows)
    if weakest.breaks == 0:
        return "the ledger fails without any attacker"
    if weakest.tolerated is None:
        return "the ledger's threshold is undecided"
    verb = "tolerates" if is_ledger_settled(rows) else "may tolerate"
    attackers = plural(weakest.tolerated, "attacker")
    hospitals = plural(weakest.member_count or size, "hospital")
    return f"the ledger {verb} {attackers} among {hospitals}"


def find_weakest_of_ledger(rows: Mapping[str, Tolerance]) -> Tolerance:
    """Of the ledger's failure modes, return the one known to tolerate the fewest attackers."""
    ledger = (rows[name] for name in _EFFECTS)
    return min(ledger, key=lambda row: (row.breaks != 0, row.tolerated is not None, row.tolerated))


def is_ledger_settled(rows: Mapping[str, Tolerance]) -> bool:
    """Whether the ledger's threshold is certain: no undecided failure mode could lower it."""
    weakest = find_weakest_of_ledger(rows)
    if weakest.breaks == 1:
        return weakest.certainty.is_settled
    return all(rows[name].certainty.is_settled for name in _EFFECTS)


def word_tolerated(row: Tolerance) -> str:
    """The tolerated number, such as `none`, `2`, `at least 2` or `1 to 3`."""
    if not row.certainty.has_number:
        return "unknown"
    if row.attackers is not None:
        return str(row.tolerated or "unknown")
    least, most = row.tolerated_here or (row.tolerated, row.tolerated)
    if row.certainty is Certainty.LOWER_BOUND:
        return f"at least {least}"
    return str(least or "none") if least == most else f"{least} to {most}"


def explain_doubt(model: Tolerance, scores: ModelScores | None) -> str:
    """Say in a clause why the model's threshold may not be reliable."""
    match model.certainty:
        case Certainty.UNMEASURED:
            return f"the model was not measured: {explain_unmeasured(scores)}"
        case Certainty.CONTRADICTED:
            return "an encrypted run gave a different score, so do not rely on these losses"
        case Certainty.MARGIN_TOO_WIDE:
            return "even a constant prediction would be tolerated; --verbose says what to change"
        case Certainty.UNTESTED:
            return (
                f"with {plural(model.untested or 0, 'attacker')}, one never acted; try more rounds"
            )
        case Certainty.OPEN:
            return "more runs or attacks may change what the model tolerates"
        case Certainty.LOWER_BOUND | Certainty.DECIDED:
            return "other data or untried attacks may do more harm"


def tabulate_attackers(rows: Mapping[str, Tolerance], scores: ModelScores | None) -> Table:
    """Tabulate the ledger's state and the model's loss by number of attackers; merge equal rows."""
    halt = rows["halt"]
    model = rows["model"]
    effects = {**_EFFECTS, "halt": "cuts off a hospital"} if halt.stranded else _EFFECTS
    # A ledger that can be halted has already failed, so wrong votes matter only before that.
    halts_at = inf if halt.breaks is None else halt.breaks
    breaks = {
        effect: count
        for name, effect in effects.items()
        if (count := rows[name].breaks) is not None
        if name in ("halt", "fork") or count < halts_at
    }
    notable = 1, find_weakest_of_ledger(rows).tolerated, model.tolerated, model.breaks
    intact = good("holds") if is_ledger_settled(rows) else unsure("may hold")

    def word_row(count: int) -> tuple[Text, Text]:
        failures = " or ".join(effect for effect, fewest in breaks.items() if fewest <= count)
        harms = state_harms(scores) if count == count_harming(scores) else ""
        return bad(failures) if failures else intact, (*spans(_word_loss(count, scores)), harms)

    counts = {*filter(None, notable), *breaks.values()}
    if model.attackers is not None:
        counts = {model.attackers}
    lines = []
    for cells, (first, *others) in groupby(range(min(counts), max(counts) + 1), word_row):
        lines.append((f"{first} to {others[-1]}" if others else str(first), *cells))

    loss, about = "model", ""
    if scores is not None and scores.honest is not None:
        loss = f"test {name_metric(scores)} lost (95 % CI)"
        # A single run has another score, so the caption says that this one is a mean.
        honest = f"Without attackers, the mean is {percent_of_one(scores.honest)}."
        about = f"{honest} The margin is a loss of {scores.margin * 100:g} points."
    return Table(("attackers", "ledger", loss), lines, about=about)


def _word_loss(count: int, scores: ModelScores | None) -> Text:
    if scores is None or count < 1:
        return "not measured"
    if (drop := scores.find_drop(count)) is not None:
        return _word_drop(drop, scores)
    poison = scores.poison_at_limit
    if poison is not None and len(poison.hospitals) == count:
        return f"by poison alone, {strip_styles(_word_drop(poison, scores))}"
    return "not measured"


def _word_drop(drop: ScoreDrop, scores: ModelScores) -> Text:
    """A loss with its interval, marked if it may exceed the margin."""
    points = describe_points(drop.value, *drop.first_interval)
    if drop.decided and drop.value > scores.margin:
        return bad(f"{points}; over the margin")
    if drop.untested or not drop.decided:
        return unsure(f"{points}; maybe over the margin")
    return points if drop.searched else f"{points}; few attacks tried"
