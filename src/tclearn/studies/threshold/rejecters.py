"""Chooses the hospitals whose false rejections block the most models.

A hospital that often dissents anyway would do little harm as a liar. The verdicts of honest runs
show which acceptances the quorums depend on.
"""

from collections.abc import Sequence, Set
from typing import Final

from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.config.user_code.permission import restart_code
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from ..execution.cell import build_scenario
from ..execution.replication import found_coalition, full_outcome
from ..execution.task import CellTask, on_task_inputs, replication_seed

_RUNS: Final = 3
"""The honest runs whose verdicts choose the liars."""


def rank_rejecters(control: CellTask, first: int, count: int) -> tuple[NodeId, ...]:
    """Choose the `count` founders whose false rejections would block the most models.

    The choice uses the verdicts of a few honest runs, from replication `first` on.
    """
    votes = [vote for run in range(_RUNS) for vote in _list_supporters(control, first + run)]
    sets = declared_quorum_sets(control.scenario.protocol, control.scenario.founders)
    return choose_rejecters(votes, sets, count)


def choose_rejecters(
    votes: Sequence[Set[NodeId]], sets: QuorumSets, count: int
) -> tuple[NodeId, ...]:
    """Greedily choose `count` hospitals whose rejection leaves the fewest models a quorum."""
    liars: list[NodeId] = []

    def measure_support(liar: NodeId) -> tuple[int, int]:
        quorums = [greatest_quorum(vote - {*liars, liar}, sets) for vote in votes]
        # Ties go to the smaller remaining quorums, which the next liar can break more easily.
        return sum(map(bool, quorums)), sum(map(len, quorums))

    for _ in range(min(count, len(sets))):
        honest = (hospital for hospital in sets if hospital not in liars)
        liars.append(min(honest, key=measure_support))
    return tuple(liars)


@on_task_inputs
def _list_supporters(control: CellTask, index: int) -> list[set[NodeId]]:
    """The hospitals that accept each model of an honest run."""
    restart_code(control.code)
    from tclearn.simulation.coalition.fl_only import learn  # loads torch

    scenario = build_scenario(control, replication_seed(control.seed, index))
    if control.fidelity == "learning":
        outcome = learn(scenario, found_coalition(scenario))
    else:
        outcome = full_outcome(scenario)
    supporters: dict[int, set[NodeId]] = {}
    for verdict in outcome.verdicts:
        if verdict.accept and verdict.global_score is not None:
            supporters.setdefault(verdict.slot, set()).add(NodeId(verdict.instance))
    return list(supporters.values())
