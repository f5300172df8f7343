"""Finds stalls caused only by a Byzantine double vote, which the search does not count.

Suppose that a quorum for a value needs a liar's vote. A hospital that first received a different
vote from that liar ignores the second one, and so can never verify the quorum. Many implementations
of sound protocols stall like this, so the search reports such a stall as *excused* and not as a
violation, unless the protocol explicitly promises termination.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from tclearn.consensus.messages import Input, Receive
from tclearn.consensus.statements import Message
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .lies import Liars
from .replica import Replica
from .schedule import Move


def find_hiding_moves(
    honest: Iterable[Replica], liars: Liars, played: Iterable[tuple[Move, Iterable[Input]]]
) -> set[Move]:
    """Return the moves that delivered a liar's other vote before its quorum-completing one."""
    votes = [
        (move, event.sender, event.statement)
        for move, events in played
        for event in events
        if isinstance(event, Receive)
        and isinstance(event.statement, Message)
        and event.sender in liars.names
    ]
    liar_votes = {(vote.phase, vote.round, vote.value) for _, _, vote in votes}
    quorum_values = {
        each[:2]: each[2] for each in _completed_by_liars(honest, liars) if each in liar_votes
    }
    hiding, informed = set(), set()
    for move, liar, vote in votes:
        if (step := (vote.phase, vote.round)) in quorum_values:
            if vote.value == quorum_values[step]:
                informed.add((move.receiver, liar, step))
            elif (move.receiver, liar, step) not in informed:
                hiding.add(move)
    return hiding


def _completed_by_liars(
    honest: Iterable[Replica], liars: Liars
) -> Iterator[tuple[str, int, Digest]]:
    """The phases, rounds and values whose honest votes are a quorum only with those of liars."""
    voters: defaultdict[tuple[str, int, Digest], list[NodeId]] = defaultdict(list)
    for replica in honest:
        for features in replica.signed:
            for stage, value in features.milestones:
                voters[stage, features.round, value].append(replica.hospital)
    trust = liars.trust
    for vote, names in voters.items():
        honest_voters, with_liars = trust.members(names), trust.members((*names, *liars.names))
        if trust.convinces(names[0], with_liars) and not trust.convinces(names[0], honest_voters):
            yield vote
