"""The hospitals that must reach the end of the ledger, as the chain admits them."""

from collections.abc import Set

from tclearn.config.faults import hospital_of
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from ...engine.plan import RunPlan
from .chain_follower import FollowedBlock


class Awaited:
    """Sorts the correct members into those with a quorum of correct ones, and those without."""

    def __init__(self, plan: RunPlan, founders: Set[NodeId]) -> None:
        self._correct = plan.correct
        self._known = set(founders)
        """The founders, and the hospitals sorted or corrupted since; `follow` passes them over."""
        self.with_quorum = set(plan.awaited)
        """The instances on which termination depends."""
        self.without_quorum = {name for name in plan.correct - plan.awaited if name in founders}
        """The correct members that depend on faulty ones."""
        self.waiting = set(plan.awaited or (config.instance for config in plan.configs))
        """The instances that the run still waits for; where none is correct, it waits for all."""

    def follow(self, followed: FollowedBlock) -> None:
        """Await a hospital that a block admits, as a founder is awaited."""
        members = followed.after.members
        if members is followed.members:
            return
        correct = frozenset(node for node in members.nodes if node in self._correct)
        for node in correct - self._known - self.with_quorum:
            self._known.add(node)
            if node in greatest_quorum(correct, members.quorum_sets):
                self.with_quorum.add(node)
                self.waiting.add(node)
            else:
                self.without_quorum.add(node)

    def corrupted(self, hospital: NodeId) -> None:
        """Stop waiting for a hospital that an adversary has corrupted."""
        self._known.add(hospital)
        self.waiting = {instance for instance in self.waiting if hospital_of(instance) != hospital}
