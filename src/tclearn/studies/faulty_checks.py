"""Checks of the keys of `faulty` against each other, the scenario and the question."""

from collections.abc import Iterator

from tclearn.config.checks import Break, known_as

from .cell import SPLIT
from .family import Question
from .incentives import PRICED
from .task import Task


def breaks_in_faulty(task: Task, question: Question) -> Iterator[Break]:
    """Yield what is wrong with groups, corruption and incentives."""
    tags = task.scenario.tags
    if task.by is not None and task.by not in tags:
        advice = known_as(task.by, tags) if tags else "there are no 'tags'"
        yield ("faulty", "by"), f"no hospital has such a tag; {advice}"
    if question.of in PRICED and task.incentives is None:
        yield ("question", "of"), "needs 'faulty.incentives', such as '{gain: 1000, bribe: 50}'"
    for key in ("by", "corruption", "incentives"):
        if task.adversaries and getattr(task, key) is not None:
            yield ("faulty", key), "does not apply to 'adversaries'; name a 'fault' instead"
    if task.incentives is not None and task.fidelity != "protocol":
        yield ("faulty", "incentives"), "needs the fidelity 'protocol'"
    is_split = (task.fault or {}).get("kind") == SPLIT
    if task.corruption is not None and (not is_split or task.by or task.chance):
        yield ("faulty", "corruption"), "needs 'fault: {kind: split}', without 'by' and 'chance'"
