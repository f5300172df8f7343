"""Records the voting committees in which faulty hospitals had enough seats to break a run."""

from collections.abc import Iterator, Set

from tclearn.config.faults import Twin
from tclearn.config.faults.windows import Span
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.membership import Membership
from tclearn.ledger.state import ChainState

from ...adversaries import FaultTimeline, lying_hospitals
from ...adversaries.reach import collect_hospitals, meets_every_quorum, obstructs
from ..accounts import CapturedCommittee, CaptureKind
from .causes import sort_names
from .chain_follower import FollowedBlock


class Captures:
    """Keeps the first captured committee of each kind."""

    def __init__(self, timeline: FaultTimeline) -> None:
        self._timeline = timeline
        self._owned: CapturedCommittee | None = None
        self._forked: CapturedCommittee | None = None

    def follow(self, followed: FollowedBlock) -> None:
        """Record a captured committee if a block forks, or attackers alone could accept it."""
        members, span, timeline = followed.members, followed.span, self._timeline
        if not members.committee:
            return
        if followed.has_rival_block and self._forked is None:
            self._forked = _name_committee("fork", members, lying_hospitals(timeline.faults))
        if followed.block.core.type is RecordType.ACCEPTED and self._owned is None:
            leader = followed.before.leader
            accepting = {
                node
                for node in members.committee
                if timeline.foresee_acceptance(node, span.round_number, leader)
            }
            if len(accepting) >= members.quorum_sets[leader].threshold:
                self._owned = _name_committee("quorum", members, accepting)

    def list_captured(
        self, state: ChainState, time_us: int, *, has_forked: bool, is_interrupted: bool
    ) -> Iterator[CapturedCommittee]:
        """Yield the captures of a run whose scored chain has reached `state` at `time_us`."""
        if self._owned is not None:
            yield self._owned
        if has_forked:  # each side may then halt for lack of the other
            if self._forked is not None and self._forked.faulty:
                yield self._forked
        elif state.members.committee and not state.ended and not is_interrupted:
            yield from self._find_blocked(state, Span(state.round_count + 1, time_us, time_us))

    def _find_blocked(self, state: ChainState, span: Span) -> Iterator[CapturedCommittee]:
        absent = self._timeline.find_absent(span)
        faults = (fault for fault in self._timeline.faults if fault.meets(span))
        # A twin follows the protocol, so only a partition could make it block a quorum.
        liars = collect_hospitals(f for f in faults if obstructs(f) and not isinstance(f, Twin))
        for faulty in absent, absent | liars:
            if meets_every_quorum(faulty, state.members.quorum_sets):
                yield _name_committee("halt", state.members, faulty)
                return


def _name_committee(
    kind: CaptureKind, members: Membership, faulty: Set[NodeId]
) -> CapturedCommittee:
    voters = sort_names(members.committee)
    seated = tuple(name for name in voters if name in faulty)
    return CapturedCommittee(kind=kind, height=members.since, voters=voters, faulty=seated)
