"""Cuts a schedule down to the causal past of its last move (Lamport, CACM 1978).

A fork needs a decision of which the other hospitals know as little as possible. After the cut, each
of them has only the inputs without which the deciding hospital would have heard less.
"""

from tclearn.consensus.messages import Receive

from .execution import Execution
from .schedule import Schedule


def slice_schedule(run: Execution) -> Schedule:
    """The moves on which the receiver of a run's last move depends."""
    signed_as = {
        (replica.hospital, each.statement): (index, count)
        for index, replica in run.replicas.items()
        for count, each in enumerate(replica.signed, 1)
    }
    needed = dict.fromkeys(run.replicas, 0)  # how many of each one's statements matter
    causal_moves = []
    for move, (events, signed) in zip(reversed(run.moves), reversed(run.log), strict=True):
        if move.receiver == run.moves[-1].receiver or signed < needed[move.receiver]:
            causal_moves.append(move)
            for event in (event for event in events if isinstance(event, Receive)):
                if signer := signed_as.get((event.sender, event.statement)):
                    needed[signer[0]] = max(needed[signer[0]], signer[1])
    return Schedule(run.setup, tuple(reversed(causal_moves)))
