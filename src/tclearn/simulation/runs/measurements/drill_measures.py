"""Measures a run's recalls of harmful models, from its files.

A *recall* rolls the model back to an earlier version. Measuring it like a fire drill shows how soon
the alarm came after the attack began, and what the rollback cost or repaired.

An *alarm* is a line of the run's trace: the hospital `at` has found a reason (`ground`) for a
recall when its ledger was at `height`.
"""

from collections.abc import Callable
from itertools import takewhile
from typing import Any

from tclearn.fl.models.model import Weights
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.format.recall import RecallEvidence, RecallGround

from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import score_on_test, trigger_success
from ...coalition.outcome import Outcome
from ...engine.directory import RunDirectory
from ..stored.recalls import Ancestor, Rollback, rollbacks
from ..stored.trace_events import read_events
from ..summary_parts.recall_metrics import Drill, DrilledRecall


def measure_drill(directory: RunDirectory, coalition: Coalition, outcome: Outcome) -> Drill:
    """Measure the delay, cost and effect of each rollback of a harmful model in a run.

    It reads the replica whose final model the run has scored.
    """
    alarms: list[dict[str, Any]] = []
    recorded_us: dict[int, int] = {}
    for line in read_events(directory.trace, "alarm", "append"):
        if line["event"] == "alarm":
            alarms.append(line)
        else:
            recorded_us.setdefault(line["height"], line["time_us"])
    recalls, rejected = [], 0
    for rollback in rollbacks(directory.ledger(outcome.scored_instance)):
        evidence, author = rollback.notice.recall, rollback.notice.author
        earlier = [line for line in alarms if line["height"] < rollback.height]
        # An accepted rollback answers all earlier alarms, a rejected one only its author's.
        answered = [line for line in earlier if rollback.accepted or line["at"] == author]
        alarms = [line for line in alarms if line not in answered]
        if evidence is not None and rollback.accepted:
            # Only alarms after the block of the restored model concern the withdrawn models.
            alarm_times_us = (
                line["time_us"] for line in answered if line["height"] > rollback.notice.height
            )
            times = min(alarm_times_us, default=rollback.time_us), recorded_us[rollback.height]
            recalls.append(_measure_recall(rollback, evidence, directory, coalition, *times))
        rejected += evidence is not None and not rollback.accepted
    waiting = {line["at"] for line in alarms if not _is_rekeyed(line, outcome)}
    return Drill(tuple(recalls), rejected, tuple(sorted(waiting)))


def _is_rekeyed(alarm: dict[str, Any], outcome: Outcome) -> bool:
    """Whether an alarm reports a stolen key that its hospital has replaced since.

    This settles the alarm, because no recall follows unless a model contains the thief's update.
    """
    rekeyed = (row.rekeyed for row in outcome.rounds if row.height > alarm["height"])
    return alarm["ground"] == RecallGround.LEAKED_KEY and alarm["at"] in rekeyed


def _measure_recall(
    rollback: Rollback,
    evidence: RecallEvidence,
    directory: RunDirectory,
    coalition: Coalition,
    alarm_us: int,
    recorded_us: int,
) -> DrilledRecall:
    def is_poisoned(model: Ancestor) -> bool:
        return any(
            fault.active(model.round) and not (fault.stolen_key and author in model.rekeyed)
            for author in model.records
            for fault in coalition.poisonings.get(author, ())
        )

    def change(measure: Callable[[Coalition, Weights], int | None]) -> tuple[int, int] | None:
        if not len(coalition.cohort.test_set):
            return None
        files = (directory.models.get(version.file) for version in rollback.models)
        before, after = (measure(coalition, from_bytes(coalition.plan.model, f)) for f in files)
        return None if before is None or after is None else (before, after)

    # The clock starts with the attack, also if the recall does not reach back to its beginning.
    missed = list(takewhile(is_poisoned, reversed(rollback.kept)))
    poisoned = list(filter(is_poisoned, rollback.withdrawn))
    starts = [model.time_us for model in (*missed, *poisoned) if model.time_us <= alarm_us]
    return DrilledRecall(
        height=rollback.height,
        author=rollback.notice.author,
        ground=evidence.ground.value,
        reason=rollback.notice.reason,
        checkable=evidence.ground.is_checkable,
        back_to=rollback.notice.height,
        withdrawn=len(rollback.withdrawn),
        rounds_lost=rollback.rounds_lost,
        detect_us=alarm_us - min(starts, default=rollback.withdrawn[0].time_us),
        contain_us=recorded_us - alarm_us,
        poisoned_withdrawn=len(poisoned),
        poisoned_kept=sum(map(is_poisoned, rollback.kept)),
        test_score=change(score_on_test),
        trigger_success=change(trigger_success),
    )
