"""Tries attacks without poison, in which attackers send no update or disturb the others' sum.

These faults may need full runs. Only a few teams therefore try them, on one seed, and a plan gets
more seeds only while it breaks the margin.
"""

from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import Final

from tclearn.config.capture import make_lottery
from tclearn.config.faults import TACTICS
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from .attacks import SABOTAGE, WITHHOLDINGS, AttackPlan, Role, keep_fitting
from .plan_space import PlanSpace
from .scoring import Scorer, list_drops, search_seeds

SECOND_LOOK_SEEDS: Final = 3
"""The number of seeds for a plan that has exceeded the margin on the first seed."""
_UNSCREENED_MAX: Final = 12
"""The largest coalition for which `estimate_silence` uses a full run instead of a run without
messages."""
_ROLES: Final = (
    *(Role(kind) for kind in WITHHOLDINGS),
    *(Role(SABOTAGE, settings={"tactics": [tactic]}) for tactic in TACTICS),
)


def list_withholdings(space: PlanSpace, by_harm: Sequence[NodeId]) -> Iterator[AttackPlan]:
    """Yield a plan for each withholding fault that the scenario allows.

    The attackers are the leaders of the first rounds. In one more plan, the first hospitals of
    `by_harm`, which ranks all hospitals by their likely harm as attackers, are silent.
    """
    if leaders := _take_team(space, space.leaders):
        for role in keep_fitting(_ROLES, space.scenario):
            yield AttackPlan.with_same_role(role, leaders)
    if harmful := _take_team(space, by_harm):
        yield AttackPlan.with_same_role(Role("silence"), harmful)


def choose_withholding(
    scorer: Scorer, plans: Sequence[AttackPlan], seeds: range
) -> AttackPlan | None:
    """Return the most harmful plan that exceeds the margin on one seed and on `seeds`; or None."""
    for tried_seeds in search_seeds(1), seeds:
        honest = scorer.honest(tried_seeds)
        runs = zip(plans, scorer.attacked(plans, tried_seeds), strict=True)
        drops = {plan: fmean(list_drops(honest, rows)) for plan, rows in runs}
        plans = [plan for plan, drop in drops.items() if drop > scorer.margin]
    return max(plans, key=drops.__getitem__, default=None)


def estimate_silence(scorer: Scorer, silence: AttackPlan) -> float:
    """Estimate the drop under a silence plan from one run.

    For a large coalition the run omits the messages, whose number grows quadratically. The estimate
    then misses rounds that are lost only because agreement comes too late.
    """
    seeds = search_seeds(1)
    run = scorer.attacked if len(scorer.scenario.hospitals) <= _UNSCREENED_MAX else scorer.screen
    (drop,) = list_drops(scorer.honest(seeds), *run([silence], seeds))
    return drop


def _take_team(space: PlanSpace, preferred: Sequence[NodeId]) -> list[NodeId] | None:
    """Choose attackers in the preferred order; None if too few remain.

    Any that would leave the others without a quorum are skipped, because halts are measured
    separately.
    """
    if (lottery := make_lottery(space.scenario)) is not None:
        return list(space.fill_team(preferred)) if space.count < lottery.halting else None
    sets = declared_quorum_sets(space.scenario.protocol, space.scenario.founders)
    team: list[NodeId] = []
    for hospital in dict.fromkeys((*preferred, *space.hospitals)):
        if greatest_quorum(sets.keys() - {*team, hospital}, sets):
            team.append(hospital)
        if len(team) == space.count:
            return team
    return None
