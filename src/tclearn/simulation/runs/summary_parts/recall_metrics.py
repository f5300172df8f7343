"""The results of a run's recalls (rollbacks of the model); `drill_measures` measures them."""

from dataclasses import dataclass
from typing import Final

from tclearn.formatting.humanize import duration, percent, plural

from .part import Lines

_SHOWN_MAX: Final = 3
"""Recalls that a summary describes; the others are counted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DrilledRecall:
    """An accepted recall, measured by an observer who has the test set T and knows the faults."""

    height: int
    """The height of the block that records the recall."""
    author: str
    """The hospital that requested the recall."""
    ground: str
    """The ground for the recall: the value of a `RecallGround`."""
    reason: str
    """The finding in words."""
    checkable: bool
    """Whether every member can repeat the measurement."""
    back_to: int
    """The height of the restored model."""
    withdrawn: int
    """The number of models withdrawn."""
    rounds_lost: int
    """The number of rounds from the first withdrawn model on."""
    detect_us: int
    """The time from the proposal of the first bad model to the first alarm."""
    contain_us: int
    """The time from the first alarm until the first hospital recorded the recall."""
    poisoned_withdrawn: int
    """Withdrawn models with a poisoned update."""
    poisoned_kept: int
    """Models with a poisoned update among the restored one and its ancestors."""
    test_score: tuple[int, int] | None
    """The score on T before and after, in millionths."""
    trigger_success: tuple[int, int] | None
    """The success of the attacker's trigger on T before and after, in millionths."""


@dataclass(frozen=True, slots=True)
class Drill:
    """The recalls of a run, measured as in a fire drill: how fast and how well they worked."""

    recalls: tuple[DrilledRecall, ...]
    """The accepted recalls."""
    rejected: int
    """The number of rejected requests."""
    undecided: tuple[str, ...]
    """Hospitals whose last alarm never came to a vote."""


def drill_rows(drill: Drill) -> Lines:
    """Yield the lines on the number of recalls, and on the first few of them."""
    counts = [f"{len(drill.recalls)} accepted, {drill.rejected} rejected"]
    if drill.undecided:
        counts.append(f"no vote on the alarm of {', '.join(drill.undecided)}")
    if len(drill.recalls) > _SHOWN_MAX:
        counts.append("all are listed by tclearn ledger recalls")
    yield "rollbacks", "; ".join(counts)
    for recall in drill.recalls[:_SHOWN_MAX]:
        yield from _recall_rows(recall)


def _recall_rows(recall: DrilledRecall) -> Lines:
    evidence = "checkable on G" if recall.checkable else "not checkable"
    request = f"at height {recall.height}, by {recall.author}"
    yield "rollback", f"{request}: {recall.reason} ({evidence})"
    times = duration(recall.detect_us), duration(recall.contain_us)
    yield "its delay", f"{times[0]} to detect, {times[1]} more to roll back"
    lost = f"{plural(recall.rounds_lost, 'round')}, back to height {recall.back_to}"
    poisoned = f"{recall.poisoned_withdrawn} withdrawn, {recall.poisoned_kept} kept"
    yield "its cost", f"{lost}; poisoned models: {poisoned}"
    pairs = {"score": recall.test_score, "trigger success": recall.trigger_success}
    changes = [f"{name} {' -> '.join(map(percent, pair))}" for name, pair in pairs.items() if pair]
    if changes:
        yield "its effect", f"on T: {', '.join(changes)}"
