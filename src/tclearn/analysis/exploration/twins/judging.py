"""The values that an instance may decide, given the proposals that it has received.

The twins search tests agreement only, so validation always succeeds: every hospital accepts the
slot's one candidate model, and a leader outside the case has proposed a block for each value. The
real code in `consensus.validity` then decides whether a received proposal justifies its value.
"""

from tclearn.consensus.messages import Begin, Input, Justified, Output, Receive, Validated
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import Proposal, Verdict
from tclearn.consensus.validity import Timeouts, ValidatingNode
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId

from ..system import System

_SLOT = 1
_CANDIDATE, _REJECTED, _ABSENT, _PREVIOUS = (
    digest("tclearn/exploration/v1", [name])
    for name in ("candidate", "rejected", "absent", "previous")
)


class Judges:
    """Runs each hospital's validity logic to find its justified values, and caches the results."""

    def __init__(self, system: System) -> None:
        self._hospitals = system.hospitals
        self._leader = NodeId("/".join(system.hospitals))  # a name that no hospital has
        outside = {self._leader: QuorumSet(1, (self._leader,))}
        self._trust = CompiledQuorumSets({**system.quorum_sets, **outside})
        self._cache: dict[tuple[NodeId, tuple[Digest, ...]], tuple[Digest, ...]] = {}

    def may_decide(self, hospital: NodeId, heard: tuple[Digest, ...]) -> tuple[Digest, ...]:
        """The values that a hospital may decide, in the order in which it hears of them.

        Args:
            hospital: The hospital.
            heard: The values of the proposals that reach it, the one that it judges first.
        """
        key = (hospital, heard)
        if key not in self._cache:
            self._cache[key] = self._compute_justified(hospital, heard)
        return self._cache[key]

    def _compute_justified(self, hospital: NodeId, heard: tuple[Digest, ...]) -> tuple[Digest, ...]:
        justified = _JustifiedValues()
        node = ValidatingNode(hospital, self._trust, Timeouts(1, 1), justified)
        verdict = Verdict(_SLOT, _CANDIDATE, accept=True, reason="", scores=())
        others = (each for each in self._hospitals if each != hospital)
        events: list[Input] = [
            Begin(_SLOT, self._leader, _ABSENT, _PREVIOUS),
            *(Receive(self._leader, _proposal(value)) for value in heard),
            Validated(_SLOT, _CANDIDATE, accept=True, reason="", scores=()),
            *(Receive(other, verdict) for other in others),
        ]
        for event in events:
            node.step(event)
        return tuple(justified.values)


class _JustifiedValues:
    """A stand-in for an agreement, which records the justified values."""

    def __init__(self) -> None:
        self.values: list[Digest] = []

    def step(self, event: Input, /) -> tuple[Output, ...]:
        if isinstance(event, Justified):
            self.values.append(event.value)
        return ()


def _proposal(value: Digest) -> Proposal:
    return Proposal(_SLOT, _CANDIDATE, accepted=value, rejected=_REJECTED)
