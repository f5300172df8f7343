"""The `requests` invariant: the ledger does not end while a correct hospital's request is open.

A hospital is excused if it was down, delayed or cut off from every quorum when the ledger ended.
"""

from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass

from tclearn.config.faults.windows import Span
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.notice import Notice
from tclearn.ledger.state import ChainState

from ...adversaries import FaultTimeline
from ...engine.findings import NOBODY, InvariantFinding, Status
from ..governance.agenda import Agenda, is_possible
from ..governance.topics import is_overtaken, notice_topic


@dataclass(frozen=True, slots=True)
class OpenRequest:
    """A request that was due at the end of a run, and not decided."""

    kind: str
    """The kind of the request's notice, or `recall`."""
    hospital: NodeId
    """The hospital that makes the request."""
    is_possible: bool = True
    """False if the hospital is not a member, and so could not ask."""

    def __str__(self) -> str:
        remark = "" if self.is_possible else ", which is no member"
        return f"{self.kind} of {self.hospital}{remark}"


def list_open_requests(
    agenda: Agenda, state: ChainState, last_made: Iterable[tuple[int, Notice]]
) -> Iterator[OpenRequest]:
    """Yield the requests that a chain leaves undecided; one may come more than once.

    The plan shows most of them. Recalls and rollbacks depend on what a hospital has found, so
    `last_made` gives the last request of each hospital, after the height at which it was made.
    """
    for request in agenda.expected(state):
        yield OpenRequest(request.kind, request.hospital, is_possible(request, state.members.nodes))
    for height, notice in last_made:
        topic = notice_topic(notice)
        if topic is None or is_overtaken(notice, state) or topic[1] not in state.members.nodes:
            continue
        if (agenda.decided_at(topic) or 0) <= height:
            yield OpenRequest(*topic)


def judge_requests(
    requests: Sequence[OpenRequest],
    state: ChainState,
    correct: Set[str],
    outages: FaultTimeline,
    last_call_us: int,
) -> InvariantFinding:
    """Return the invariant's status.

    `last_call_us` is how long a leader waits for requests before it proposes the end block.
    """
    if not correct:
        return NOBODY
    if not state.ended:
        return InvariantFinding(Status.UNDECIDED, "the ledger has not ended")
    if not requests:
        return InvariantFinding(Status.HELD, "every request was decided")
    span = Span(state.round_count + 1, max(0, state.time_us - last_call_us), state.time_us)
    lost = [
        request
        for request in requests
        if request.is_possible and request.hospital in correct
        if outages.reaches_quorum(request.hospital, state.members.quorum_sets, span)
    ]
    if not lost:
        reason = "requests stay open only where the hospital is faulty, cut off or no member"
        return InvariantFinding(Status.HELD, reason)
    reason = f"the ledger ended without deciding the {'; the '.join(map(str, lost))}"
    return InvariantFinding(Status.VIOLATED, reason, state.time_us)
