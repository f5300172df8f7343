"""The voting committees of a scenario, as `protocol.voters` defines them."""

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.committee import VoterRule
from tclearn.ledger.format.versions import CURRENT
from tclearn.ledger.voters import Lot, draw_voters, trust_in

from .rng import stream_seed
from .scenario import Scenario
from .schema.quorum_sets import count_quorum, declared_quorum_sets


def make_voter_rule(scenario: Scenario) -> VoterRule | None:
    """Return the genesis rule that draws the voters, or None if all hospitals vote.

    Scenarios with the same seed and hospitals draw the same lots.
    """
    count = scenario.protocol.voters
    if count is None:
        return None
    quorum = count_quorum(scenario.protocol, scenario.founders)
    return VoterRule(count, quorum, stream_seed(scenario.seed, "voters"))


def first_quorum_sets(scenario: Scenario) -> dict[NodeId, QuorumSet]:
    """Return the quorum sets that decide the first block, whether or not voters are drawn."""
    rule = make_voter_rule(scenario)
    if rule is None:
        return declared_quorum_sets(scenario.protocol, scenario.founders)
    return trust_in(draw_voters(rule, 1, scenario.founders), rule, scenario.founders)


def list_first_voters(scenario: Scenario) -> tuple[NodeId, ...]:
    """Return the first block's committee, its leader first; all hospitals if none is drawn."""
    rule = make_voter_rule(scenario)
    if rule is None:
        return scenario.hospitals
    lot = Lot(rule)
    voters = lot.draw(1, scenario.hospitals)
    return tuple(dict.fromkeys((CURRENT.leader(lot.draw_turn(1), voters), *voters)))
