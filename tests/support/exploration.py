"""Small systems to explore, and searches over them."""

from collections.abc import Callable, Mapping
from itertools import islice

from tclearn.analysis.exploration.limits import Limit
from tclearn.analysis.exploration.schedules.execution import execute
from tclearn.analysis.exploration.schedules.guided import GuidedSearch
from tclearn.analysis.exploration.system import System
from tclearn.analysis.exploration.twins.configurations import RoundTiming
from tclearn.analysis.exploration.twins.lockstep import Lockstep
from tclearn.analysis.exploration.twins.search import TwinsResult, decision_rounds, search
from tclearn.analysis.exploration.twins.space import Bounds, Space
from tclearn.config.schema.sections import ProtocolSection
from tclearn.consensus.messages import Restorable
from tclearn.consensus.protocols.authority import authority_quorum_sets
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import QuorumSet, two_thirds_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.engine.nodes import agreement


def attacked(testbed, faulty, runs, seed=42):
    """Run a guided search; return its first violating run, or None, and its coverage."""
    search = GuidedSearch(testbed, faulty, seed)
    found = next((each for each in islice(search.runs(), runs) if each.violation), None)
    return found and execute(testbed, found.schedule), search.coverage


Rule = Callable[[list[NodeId]], QuorumSet]
ALL = Limit()


def system(protocol: str, count: int, rule: Rule = two_thirds_of) -> System:
    hospitals = [NodeId(f"hospital-{number}") for number in range(1, count + 1)]
    section = ProtocolSection.model_validate(
        {"name": protocol} | ({"authority": hospitals[0]} if protocol == "authority" else {})
    )
    sets: Mapping[NodeId, QuorumSet] = dict.fromkeys(hospitals, rule(hospitals))
    if section.authority is not None:
        sets = authority_quorum_sets(section.authority, hospitals)
    trust = CompiledQuorumSets(sets)

    def make(node: NodeId) -> Restorable:
        return agreement(section, node, trust)

    return System(sets, protocol, section.round_timeout_us, make, section.authority)


def explored(
    of: System, faulty: int, cuts: int, limit: Limit = ALL, *, live: bool = False
) -> tuple[Lockstep, TwinsResult]:
    lockstep = Lockstep(of, RoundTiming())
    bounds = Bounds(cuts, faulty, decision_rounds(lockstep))
    return lockstep, search(lockstep, Space(of, bounds), limit, live=live)
