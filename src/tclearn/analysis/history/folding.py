"""Finds the rounds of a history that only repeat what earlier rounds did."""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final, NamedTuple

FOLDED_MIN: Final = 3
"""The minimum number of consecutive repeated rounds that are folded into one line."""


class TraceLine(NamedTuple):
    """A line of a history as text."""

    text: str
    is_receipt: bool = False
    """Whether the line only reports a received message, and no action."""
    is_decision: bool = False


def find_repeats(rounds: Sequence[Sequence[TraceLine]], lanes: Iterable[str]) -> Iterator[range]:
    """Yield each range of rounds whose actions repeat earlier ones, apart from names and numbers.

    Receiving a message does not count as an action. The last round, and any round with a decision,
    is never part of a run.
    """
    names = "|".join(map(re.escape, sorted(lanes, key=len, reverse=True)))
    variable = re.compile(rf"(?<!\w)(?:{names})(?:, (?:{names}))*(?!\w)|-?\d+")
    seen: set[str] = set()
    repeats = []
    for lines in rounds[:-1]:
        shapes = {variable.sub("", line.text) for line in lines if not line.is_receipt}
        repeats.append(shapes <= seen and not any(line.is_decision for line in lines))
        seen |= shapes
    start = 0
    for repeated, run in groupby(repeats):
        stop = start + len(list(run))
        if repeated and stop - start >= FOLDED_MIN:
            yield range(start, stop)
        start = stop


def fold_lines(rounds: Sequence[Sequence[TraceLine]], lanes: Iterable[str]) -> list[str]:
    """The lines of all rounds, with one line in the place of each run of repeated rounds."""
    shown = [[line.text for line in lines] for lines in rounds]
    for run in reversed(list(find_repeats(rounds, lanes))):
        count = sum(len(rounds[number]) for number in run)
        shown[run.start : run.stop] = [
            [f"... {count} lines omitted: the hospitals repeat these actions in later rounds"]
        ]
    return [line for lines in shown for line in lines]
