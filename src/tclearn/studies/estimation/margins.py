"""The threshold of a score: the fewest faulty hospitals that lower its mean by more than a margin.

Every cell is compared with the *control*, the same seeds without faulty hospitals. The search goes
upwards, because more attackers need not do more harm. With `worst_over`, the attacks on that axis
share the control and take turns at each number, until one of them breaks the margin.
"""

from collections.abc import Mapping
from math import inf
from statistics import fmean
from typing import Any, Final

from tclearn.config.schema.units import PPM
from tclearn.formatting.humanize import plural

from ..definition.family import Cell, Family, Question
from ..faults.idle_faults import describe_idle, is_untested
from ..faults.sizes import count_seeds_for_sizes
from ..measures import IDLE
from ..results_schema import ProbeResult, ThresholdResult
from ..statistics import Decision, ThresholdBracket
from .estimates import Rows, estimate_rate_interval, summarise_difference
from .means import estimate_difference
from .sides import Side

COLLAPSE: Final = 0.3
"""A drop that exceeds the margin by this much in every seed breaks it without a confidence
interval."""


def compare_drop(of: str, control: Rows, rows: Rows, margin: float, confidence: float) -> Side:
    """Tell on which side of a margin the mean drop of a score lies on these data.

    Args:
        of: The score.
        control: The runs without faulty hospitals.
        rows: The runs with them, with the same seeds.
        margin: The tolerated drop, as a fraction.
        confidence: The confidence level of the interval.
    """
    drops = [drop / PPM for drop, _ in _pair_drops(of, rows, control)]
    if drops and min(drops) > margin + COLLAPSE:
        return "above"
    mean = estimate_difference(of, control, rows, confidence)
    return mean.on_these_patients().compare(round(margin * PPM))


def judge_mean(question: Question, rows: Rows, control: Rows) -> Decision | None:
    """Whether the mean drop, ignoring its interval, is within the margin; None if untested."""
    scored = _pair_drops(question.of, rows, control)
    drops = [drop for drop, _ in scored]
    margin = question.margin_ppm or 0
    if not drops or is_untested(drops, [row for _, row in scored], margin):
        return None
    return "broken" if fmean(drops) > margin else "held"


def count_seeds(cell: Cell) -> int:
    """The largest number of replications that a cell may run."""
    replications = cell.replications
    return replications if isinstance(replications, int) else replications.at_most


def _judge_probe(question: Question, rows: Rows, control: Rows) -> Side | None:
    """The side of the margin on which a drop lies; None if the runs do not test the margin."""
    if judge_mean(question, rows, control) is None:
        return None
    if rows is control:
        return "below"
    margin_fraction = (question.margin_ppm or 0) / PPM
    return compare_drop(question.of, control, rows, margin_fraction, question.confidence)


def margin_result(family: Family, probes: Mapping[int, Rows], control: Rows) -> ThresholdResult:
    """Return where a score breaks its margin, from rows by number of faulty hospitals."""
    question = family.question
    control = control[: max(map(count_seeds, family.cells()))]  # other attacks may use more
    probes = {**probes, 0: control}
    sides = {count: _judge_probe(question, probes[count], control) for count in sorted(probes)}
    untested = [count for count, side in sides.items() if side is None]
    undecided = [count for count, side in sides.items() if side == "undecided"]
    broken = next((count for count, side in sides.items() if side == "above"), None)
    # More attackers need not do more harm, so no number above an undecided one counts as held.
    tolerated = [count for count, side in sides.items() if side == "below"]
    held = max((count for count in tolerated if count < min(undecided, default=inf)), default=None)

    if untested and (idle := describe_idle(probes[untested[0]])):
        note = f"not tested with {untested[0]} faulty: {idle}"
    elif untested:
        note = f"no run has a value of {question.of}"
    elif undecided:
        runs = plural(len(probes[undecided[0]]), "paired run")
        note = f"not decided with {undecided[0]} faulty in {runs}; try more replications"
    elif broken is not None:
        note = f"by {plural(len(probes[broken]), 'paired run')}"
    elif held == max(family.counts or ()):
        note = f"never broken, with up to {held} faulty"
    else:
        note = f"not tried with more: the search ended at another {question.worst_over}"
    decided = not untested and not undecided
    located = ThresholdBracket(held, broken).located if decided else None
    provisional = None
    needed = count_seeds_for_sizes(question.confidence)
    if held and family.has_random_poisoners and len(probes[held]) < needed:
        provisional = (
            f"not shown to hold with {held} faulty: fewer than {needed} runs may miss "
            "the rare seeds in which the attackers are large"
        )
    return ThresholdResult(
        axes=dict(family.axes),
        of=question.of,
        hospitals=family.size,
        located=located,
        located_fraction=None if located is None else located / family.size,
        interval=[held, broken],
        theory=None,
        theory_interval=None,
        agrees=None,
        decided=decided,
        provisional=provisional,
        note=note,
        confidence=question.confidence,
        replications=sum(map(len, probes.values())),
        probes=[_summarise_probe(family.cell(count), probes[count], control) for count in sides],
        tried={},
    )


def _summarise_probe(cell: Cell, rows: Rows, control: Rows) -> ProbeResult:
    question = cell.question
    scored = _pair_drops(question.of, rows, control)
    held = sum(drop <= (question.margin_ppm or 0) and IDLE not in row for drop, row in scored)
    interval = estimate_rate_interval(question.of, question, held, len(rows), sequential=False)
    return {
        "faulty": cell.task.faulty,
        "held": held,
        "replications": len(rows),
        "low": interval.low,
        "high": interval.high,
        "drop": summarise_difference(cell, control, rows),
    }


def _pair_drops(of: str, rows: Rows, control: Rows) -> list[tuple[int, Mapping[str, Any]]]:
    """The drop of each attacked run that has a score, with the run's row."""
    return [
        (without[of] - attacked[of], attacked)
        for without, attacked in zip(control, rows, strict=False)
        if None not in (without[of], attacked[of])
    ]
