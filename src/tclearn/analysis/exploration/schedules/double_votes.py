"""Finds the lies that hide a quorum from a hospital that counts only a sender's first vote.

If a lock rests on a liar's vote, a hospital that got another vote of that liar first can never
check it. Many implementations of sound protocols stall like this.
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
    """The moves that gave a hospital another vote before the one that completes a quorum."""
    votes = [
        (move, each.sender, each.statement)
        for move, events in played
        for each in events
        if isinstance(each, Receive)
        and isinstance(each.statement, Message)
        and each.sender in liars.names
    ]
    told = {(vote.phase, vote.round, vote.value) for _, _, vote in votes}
    needed = {each[:2]: each[2] for each in _completed_by_liars(honest, liars) if each in told}
    hiding, informed = set(), set()
    for move, liar, vote in votes:
        if (step := (vote.phase, vote.round)) in needed:
            if vote.value == needed[step]:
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
        for each in replica.signed:
            for stage, value in each.milestones:
                voters[stage, each.round, value].append(replica.hospital)
    trust = liars.trust
    for vote, names in voters.items():
        alone, helped = trust.members(names), trust.members((*names, *liars.names))
        if trust.convinces(names[0], helped) and not trust.convinces(names[0], alone):
            yield vote
