"""Brackets the number of faulty hospitals at which a property breaks."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .errors import StudyError
from .estimates import Rows, rate_of, stops_early
from .family import Cell, Family
from .measures import SAFETY
from .statistics import Decision, Located, bounds_of, highest_rate
from .stopping import decision, hits_in
from .theory import family_theory, theory_of, verdicts_hide_forks


@dataclass(frozen=True, slots=True)
class Seen:
    """What the replications of one cell say to the question for a threshold."""

    hits: int
    """In how many it is so: the property holds, or, of safety, is violated."""
    count: int
    """Of how many."""
    first: int | None = None
    """The first replication in which safety was violated."""
    tried: Mapping[str, tuple[int, int]] = field(default_factory=dict)
    """By adversary of a portfolio: its violations, and its attacks."""
    distinct: int | None = None
    """Of safety: the replications that differ in more than their seed and their times."""
    guided: Mapping[str, int] | None = None
    """The coverage of the longest guided search among them."""

    def highest_rate(self, confidence: float) -> float:
        """The upper limit of the violation rate. A repeated run adds no evidence of safety."""
        count = self.count if self.hits or self.distinct is None else self.distinct
        return highest_rate(self.hits, count, confidence)


def seen(cell: Cell, rows: Rows) -> Seen:
    """Count the replications of a cell."""
    of = cell.question.of
    violated = [row for row in rows if cell.question.fails(row[of])]
    searches = [row["coverage"] for row in rows if "coverage" in row]
    attacks = Counter(row["adversary"] for row in rows if "adversary" in row)
    found = Counter(row["adversary"] for row in violated if "adversary" in row)
    return Seen(
        hits=hits_in(rows, cell.question),
        count=len(rows),
        first=violated[0]["replication"] if violated else None,
        tried={name: (found[name], count) for name, count in sorted(attacks.items())},
        distinct=len(set(map(_fingerprint, rows))) if of in SAFETY else None,
        guided=max(searches, key=lambda each: each["runs"], default=None),
    )


def _fingerprint(row: Mapping[str, Any]) -> str:
    """The outcomes and counts of a run: messages, bytes, events and so on."""
    labels = ("replication", "seed", "adversary")
    return repr([row[key] for key in row if key not in labels and not key.endswith("_us")])


def threshold_result(family: Family, probes: Mapping[int, Seen]) -> dict[str, Any]:
    """Return where a property breaks, from probes by number of faulty hospitals."""
    counts = family.counts or ()
    known: dict[int, Decision] = {}
    undecided = []
    for faulty, probe in sorted(probes.items()):
        found = decision(family, probe.hits, probe.count)
        if found is None:
            undecided.append(faulty)
        else:
            known[faulty] = found
    bounds, note = _bounds(known, counts)
    undecided = [each for each in undecided if _matters(each, bounds)]
    if undecided:
        note = f"not decided with {_listed(undecided)} faulty within the replications"
    if family.question.breaks_once:
        note = _safety_note(family, probes, bounds)
    located = bounds.held if bounds.broken is not None and not undecided else None
    expected = family_theory(family)
    agrees = None
    if expected is not None and not undecided:
        agrees = _agree(bounds, expected) or _missed_rare_failures(family, probes)
    if (
        agrees is False
        and family.task.judged
        and verdicts_hide_forks(family.task.scenario, family.question.of)
    ):
        note += "; verdicts count declared quorum sets only: set verdicts.asked to false"
    size = family.size
    return {
        "axes": dict(family.axes),
        "of": family.question.of,
        "hospitals": size,
        "located": located,
        "located_fraction": None if located is None else located / size,
        "interval": [bounds.held, bounds.broken],
        "theory": None if expected is None or expected.broken is None else expected.held,
        "theory_interval": None if expected is None else [expected.held, expected.broken],
        "agrees": agrees,
        "decided": not undecided,
        "note": note,
        "confidence": family.question.confidence,
        "replications": sum(probe.count for probe in probes.values()),
        "probes": [_probe(family, faulty, found) for faulty, found in sorted(probes.items())],
        "tried": _all_tried(probes.values()),
    }


def _probe(family: Family, faulty: int, found: Seen) -> dict[str, Any]:
    question = family.question
    held = found.count - found.hits if question.breaks_once else found.hits
    interval = rate_of(question.of, question, held, found.count, sequential=stops_early(family))
    probe = {
        "faulty": faulty,
        "held": held,
        "replications": found.count,
        "low": interval.low,
        "high": interval.high,
    }
    if not question.breaks_once:
        return probe
    most = found.highest_rate(question.confidence)
    return {
        **probe,
        "violations": found.hits,
        "at_most": most,
        "first": found.first,
        "distinct": found.distinct,
        "guided": found.guided,
    }


def _safety_note(family: Family, probes: Mapping[int, Seen], bounds: Located) -> str:
    """What was seen on both sides of the first violation, with the command's words for it."""
    words = []
    if bounds.held is not None:
        count = sum(probe.count for faulty, probe in probes.items() if faulty <= bounds.held)
        most = probes[bounds.held].highest_rate(family.question.confidence)
        words.append(
            f"no violation in {count} runs, at most {most:.2%} of those with {bounds.held}"
        )
    if bounds.broken is not None:
        cell, first = family.cell(bounds.broken).id, probes[bounds.broken].first
        words.append(f"first violation: --show {cell} {first}")
    return "; ".join(words)


def _all_tried(probes: Iterable[Seen]) -> dict[str, dict[str, int]]:
    """By adversary of the portfolio: how many attacks there were, and how many violated it."""
    found: dict[str, dict[str, int]] = {}
    for probe in probes:
        for name, (violations, count) in probe.tried.items():
            before = found.setdefault(name, {"attacks": 0, "violations": 0})
            before["attacks"] += count
            before["violations"] += violations
    return found


def _bounds(known: Mapping[int, Decision], counts: Sequence[int]) -> tuple[Located, str]:
    """Between which numbers it breaks, and what is to be said of it."""
    try:
        bounds = bounds_of(known)
    except StudyError:
        # All numbers were looked at, and it comes and goes: what counts is where it first breaks.
        broken = min(each for each, found in known.items() if found == "broken")
        below = [each for each, found in known.items() if found == "held" and each < broken]
        return Located(max(below, default=None), broken), "broken, and held again with more"
    if bounds.broken is None and bounds.held == max(counts):
        return bounds, f"never broken, with up to {max(counts)} faulty"
    if bounds.held is None and bounds.broken == min(counts):
        return bounds, f"broken already with {min(counts)} faulty"
    return bounds, ""


def _matters(undecided: int, bounds: Located) -> bool:
    """Whether a threshold may lie at a number that was not decided: not beyond one that breaks."""
    return bounds.broken is None or undecided < bounds.broken


def _agree(found: Located, expected: Located) -> bool:
    """Whether theory's threshold lies where the study's does: with steps, in between."""
    held_below = found.held is None or (expected.held is not None and found.held <= expected.held)
    if found.broken is None:
        return held_below and expected.broken is None
    return held_below and expected.broken is not None and expected.broken <= found.broken


def _missed_rare_failures(family: Family, probes: Mapping[int, Seen]) -> bool:
    """Whether each probe fits theory's rate, where only a few random placements fail."""
    if not family.question.breaks_once:
        return False
    for faulty, probe in probes.items():
        rate = theory_of(family.cell(faulty))
        if rate is None or (rate == 1 if probe.hits else rate**probe.count < family.error):
            return False
    return True


def _listed(numbers: Sequence[int]) -> str:
    return " and ".join(map(str, numbers))
