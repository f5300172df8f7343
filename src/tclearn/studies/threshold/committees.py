"""Computes the ledger's thresholds in closed form, for voting committees drawn by lot.

The draws are public, so the worst attacker takes the seats that it needs in the first committee.
`config.capture` gives the chances of attackers who cannot choose their hospitals.
"""

from typing import Final

from tclearn.config.capture import Lottery
from tclearn.config.scenario import Scenario
from tclearn.config.voters import list_first_voters
from tclearn.simulation.engine.network import find_relay_graph

from .ledger_thresholds import ATTACKS, FAILURES_ASSUMING_UNANIMITY, SCP_STALL
from .result import Tolerance

_COMPUTED: Final = "computed for attackers who are all drawn to vote, and not searched"


def compute_committee_thresholds(scenario: Scenario, lottery: Lottery) -> dict[str, Tolerance]:
    """Return the threshold of each ledger failure, with attackers from the first committee."""
    seats = {
        "halt": lottery.halting,
        "reject": lottery.halting,
        "accept": lottery.quorum,
        "fork": lottery.forking,
    }
    protocol = scenario.protocol.name
    rows = {}
    for failure, needed in seats.items():
        # A failure needs an honest victim, and a fork one on each side.
        is_possible = needed <= lottery.hospitals - (2 if failure == "fork" else 1)
        # Fewer hospitals may split the votes of `majority`, or cut routes as crashed relays.
        is_known = protocol in ("scp", "pbft") or (protocol == "majority" and failure != "halt")
        is_known &= failure != "halt" or find_relay_graph(scenario) is None
        rows[failure] = Tolerance(
            tolerated=(needed - 1 if needed else None) if is_possible else lottery.hospitals - 1,
            breaks=needed if is_possible else None,
            theory=needed if is_possible else None,
            hospitals=list_first_voters(scenario)[:needed] if is_possible else (),
            attack=ATTACKS[failure] if is_possible and needed else None,
            decided=is_known,
            note=_COMPUTED if is_known else f"{_COMPUTED}; fewer may suffice here",
            assumes_unanimity=failure in FAILURES_ASSUMING_UNANIMITY,
        )
    if protocol == "scp":
        rows["halt"] = rows["halt"].with_note(SCP_STALL)
    return rows
