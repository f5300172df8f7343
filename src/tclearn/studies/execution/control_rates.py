"""Records the attack targets behind a run's `trigger_rate`, to compare it with a control."""

from collections.abc import Sequence

from tclearn.config.faults import Backdoor, MissedClass, Poison
from tclearn.config.scenario import Scenario
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.outcome import Outcome

from ..measures.rows import CONTROL_RATES, TARGETS, Row
from ..measures.targets import name_target
from .outcomes import measure_targets


def describe_targets(
    scenario: Scenario,
    outcome: Outcome,
    coalition: Coalition,
    tested_attacks: Sequence[Backdoor | MissedClass],
    study_targets: Sequence[Backdoor | MissedClass],
) -> Row:
    """Return the row entries for a run's attack targets and, without poison, each one's rate."""
    poisons = [fault for fault in scenario.faults if isinstance(fault, Poison)]
    backdoors = [fault.backdoor for fault in poisons if fault.backdoor]
    targets = sorted({name_target(attack) for attack in backdoors or tested_attacks})
    if poisons:
        return {TARGETS: targets}
    rates = {
        name_target(attack): measure_targets(outcome, coalition, [attack])
        for attack in study_targets
    }
    return {TARGETS: targets, CONTROL_RATES: rates}
