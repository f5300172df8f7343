"""Tells whether silent leaders only delay the training, by giving it more rounds.

A silent leader proposes nothing. If the ledger tolerates about as many attackers as there are
rounds, they break the model without any poison, and no defence against poison helps.
"""

from collections.abc import Collection
from itertools import count, islice
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.versions import CURRENT

from .attacks import AttackPlan, Role, list_leaders
from .climb import QUICK_SEEDS
from .designs import change_scenario, plan_control
from .result import Delay, choose_first_interval
from .scoring import Scorer, compare_scores

_SEEDS_MAX: Final = 5
"""The most seeds for the longer run. They are few, because silence needs slow full runs."""


def measure_delay(
    scorer: Scorer, attack: AttackPlan, ledger_tolerated: int, seed_count: int, *, quick: bool
) -> Delay | None:
    """Measure silent leaders' harm in a longer run; None unless `attack` is such silence.

    The advice has to hold for all attackers that the ledger tolerates. So the next leaders join,
    and the run is long enough even for the first leaders, who waste the most rounds.

    Raises:
        StudyInterruptedError: The user has asked to stop.
    """
    scenario = scorer.scenario
    if scenario.protocol.voters:
        return None  # drawn leaders take no turns, so no number of rounds is sure to suffice
    wasted_rounds = sum(leader in attack.hospitals for leader in list_leaders(scenario))
    if attack.name != "silence" or not wasted_rounds:
        return None
    size = max(ledger_tolerated, len(attack.hospitals))
    first_leaders = [CURRENT.leader(slot, scenario.founders) for slot in range(1, size + 1)]
    team = list(dict.fromkeys((*attack.hospitals, *first_leaders)))[:size]
    rounds = _count_rounds_needed(scenario, first_leaders)
    longer_scenario = change_scenario(scenario, [f"rounds={rounds}"])
    if longer_scenario is None:
        return None

    scorer.progress.working(f"silent leaders in {rounds} rounds")
    longer = Scorer(plan_control(longer_scenario), scorer.engine)
    seeds = range(min(seed_count, QUICK_SEEDS if quick else _SEEDS_MAX))
    run = longer.screen if quick else longer.attacked  # a screen of silence omits the messages
    (rows,) = run([AttackPlan.with_same_role(Role("silence"), team)], seeds)
    drop = compare_scores(scorer.honest(seeds), rows)
    low, high = choose_first_interval((drop.low_here, drop.high_here), (drop.low, drop.high))
    return Delay(
        wasted_rounds=wasted_rounds,
        attackers=len(team),
        rounds=rounds,
        value=drop.value,
        low=low,
        high=high,
    )


def _count_rounds_needed(scenario: Scenario, silent: Collection[NodeId]) -> int:
    """Return the number of rounds needed for honest hospitals to lead `scenario.rounds` of them."""
    honest_slots = (
        slot for slot in count(1) if CURRENT.leader(slot, scenario.founders) not in silent
    )
    return next(islice(honest_slots, scenario.rounds - 1, None))
