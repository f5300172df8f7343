"""From the outcome of a run with training, cryptography and ledger to a row of measures."""

from collections.abc import Iterable
from itertools import pairwise
from math import isfinite

from tclearn.ledger.format.block import RecordType

from ..coalition.on_test import OnTest
from ..coalition.outcome import Outcome
from ..runtime.payload import Purpose, Work
from .measures import Row, stage_measure
from .updates import measures_of_updates


def measures_of_run(outcome: Outcome) -> Row:
    """The measures of a run, in the order of `measures.MEASURES`."""
    traffic = outcome.traffic.values()
    times = [0, *(row.decided_us for row in outcome.rounds)]
    scores = [
        row.global_score
        for row in outcome.rounds
        if row.type is RecordType.ACCEPTED and row.global_score is not None
    ]
    statuses = {name.value: found.status.value for name, found in outcome.findings.items()}
    return {
        "agreement": statuses["agreement"],
        "validity": statuses["validity"],
        "termination": statuses["termination"],
        "accountability": statuses["accountability"],
        "messages": sum(each.message_count for each in traffic),
        "bytes": sum(each.size_bytes for each in traffic),
        "lost": sum(each.lost_count for each in traffic),
        "chain": statuses["chain"],
        "containment": statuses["containment"],
        "first_score": outcome.first_score,
        "final_score": outcome.final_score,
        "best_score": max([outcome.first_score, *scores]),
        "first_loss": _finite(outcome.first_loss),
        "final_loss": _finite(outcome.final_loss),
        "accepted": outcome.accepted_count,
        "rejected": outcome.rejected_count,
        **_on_test(outcome.on_test),
        "epsilon": None
        if outcome.given_away is None
        else max(outcome.given_away.epsilon.values(), default=0.0),
        **measures_of_updates(outcome),
        "accused": len(outcome.accused),
        "quarantined_honest": len(outcome.quarantined_honest),
        "simulated_us": outcome.time_us,
        "round_us": _mean(after - before for before, after in pairwise(times)),
        "busy_us": sum(row.busy_us for row in outcome.instances),
        "signatures": sum(row.signature_count for row in outcome.instances),
        **{stage_measure(work): _spent(outcome, work) for work in Work},
        "check_peer_us": _spent(outcome, Work.CHECK) // max(1, len(outcome.instances)),
        **{stage_measure(freight): _spent(outcome, freight) for freight in Purpose},
    }


def _on_test(found: OnTest | None) -> Row:
    """What is measured on T; nothing where there is none."""
    if found is None:
        return dict.fromkeys(
            (
                "test_score",
                "test_recall",
                "trigger_rate",
                *(f"test_{each}" for each in (*_WITHOUT, "gain")),
            )
        )
    return {
        "test_score": found.coalition,
        "test_recall": min(found.recalls.values()),
        "trigger_rate": found.triggered,
        **{f"test_{each}": found.without[each] for each in _WITHOUT},
        "test_gain": found.coalition - found.without["local_with_global"],
    }


_WITHOUT = ("global", "local", "local_with_global", "pooled")


def _spent(outcome: Outcome, stage: Work | Purpose) -> int:
    """What all hospitals together spent on a stage: microseconds, or bytes sent."""
    rows = [row for row in outcome.stages if row.stage is stage]
    return sum(row.busy_us + row.sent.size_bytes for row in rows)


def _mean(numbers: Iterable[int]) -> int | None:
    """Rounded down; None of none."""
    kept = list(numbers)
    return sum(kept) // len(kept) if kept else None


def _finite(number: float | None) -> float | None:
    """A number as JSON knows numbers."""
    return number if number is not None and isfinite(number) else None
