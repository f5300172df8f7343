"""Plays many attacks on one seed in a worker, and measures only what a search compares.

The attacks share the data, the keys and the first model. The rounds are those of `fl_only`.
"""

import math
from collections.abc import Sequence, Set
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from tclearn.config.permission import allow_code
from tclearn.config.scenario import Scenario
from tclearn.config.units import PPM
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.state import ChainState

from ..execution.cell import build_scenario
from ..execution.replication import found_coalition, full_outcome
from ..execution.task import Task, replication_seed
from .attacks import Attack

if TYPE_CHECKING:
    from tclearn.simulation.coalition.bootstrap import Coalition


@dataclass(frozen=True, slots=True)
class Probe:
    """The state of a coalition after an attack."""

    score: float
    """The model's score on T, as a fraction."""
    loss: float
    """The model's loss on G, which shows harm before the score falls."""
    blame: int
    """The most refusals that counted towards the quarantine of one honest hospital."""
    quarantined: int
    """The number of honest hospitals in quarantine."""


def probe_attacks(
    control: Task, index: int, attacks: Sequence[Attack], is_screen: bool
) -> list[Probe]:
    """Play each attack on replication `index`; a screen ends after the first round."""
    coalition = found_coalition(honest := _prepare(control, index))
    return [
        _play(build_scenario(each.apply_to(control), honest.seed), coalition, is_screen)
        for each in attacks
    ]


def read_leaders(control: Task, index: int) -> tuple[NodeId, ...]:
    """The leader of each round of a full run, in which other blocks take turns away."""
    rows = full_outcome(_prepare(control, index)).rounds
    rounds = (row for row in rows if row.type in (RecordType.ACCEPTED, RecordType.REJECTED))
    return tuple(NodeId(row.proposer) for row in rounds if row.authors)


def score_full_run(control: Task, index: int, attack: Attack) -> int | None:
    """The score on T of replication `index` with all messages and cryptography, in millionths."""
    on_test = full_outcome(_prepare(attack.apply_to(control), index)).on_test
    return None if on_test is None else on_test.coalition


def _prepare(control: Task, index: int) -> Scenario:
    if control.code:  # it was allowed where the task was made
        allow_code(True, control.code)
    return build_scenario(control, replication_seed(control.seed, index))


def _play(scenario: Scenario, founded: "Coalition", is_screen: bool) -> Probe:
    # These load torch.
    from tclearn.fl.models.model import from_bytes
    from tclearn.simulation.coalition.evaluation import score_on_test
    from tclearn.simulation.coalition.fl_only import play_slots
    from tclearn.simulation.coalition.learning.poisoning import plan_poisonings

    coalition = replace(
        founded, poisonings=plan_poisonings(scenario.faults, founded.cohort, founded.plan.model)
    )
    honest = set(scenario.hospitals) - coalition.poisonings.keys()
    blame = 0
    for state, model in play_slots(scenario, coalition):  # noqa: B007 (the last model is scored)
        blame = max(blame, _count_blame(state, honest))
        if is_screen:
            break
    loss = coalition.plan.global_loss(model)
    return Probe(
        score=score_on_test(coalition, from_bytes(coalition.plan.model, model)) / PPM,
        loss=math.inf if loss is None or math.isnan(loss) else loss,
        blame=blame,
        quarantined=len(honest & state.excluded),
    )


def _count_blame(state: ChainState, honest: Set[NodeId]) -> int:
    # Honest hospitals agree to a quarantine only for refusals that they have made themselves.
    return max(
        sum(not honest.isdisjoint(each.refused_by) for each in refusals)
        for hospital in honest
        for refusals in state.against(hospital)
    )
