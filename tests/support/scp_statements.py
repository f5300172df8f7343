"""Random statements of SCP."""

import random

from tclearn.consensus.statements import (
    COUNTER_MAX,
    Ballot,
    BallotStatement,
    Confirm,
    Externalized,
    Prepare,
)
from tclearn.crypto.digest import Digest

VALUES = tuple(Digest(bytes([number]) * 32) for number in (1, 2))


def some_ballot(chance: random.Random) -> Ballot:
    return Ballot(chance.choice((1, 2, 3, COUNTER_MAX)), chance.choice(VALUES))


def some_statement(chance: random.Random, claims: list[Digest]) -> BallotStatement:
    claim, ballot, low = chance.choice(claims), some_ballot(chance), chance.randint(1, 3)
    match chance.choice(("prepare", "prepare", "confirm", "externalize")):
        case "prepare":
            p, prime = (chance.choice((None, some_ballot(chance))) for _ in range(2))
            low = chance.randint(0, 2)
            return Prepare(1, claim, ballot, p, prime, low, low + chance.randint(0, 1))
        case "confirm":
            return Confirm(1, claim, ballot, chance.randint(1, 3), low, low + 1)
        case _:
            return Externalized(1, claim, Ballot(low, ballot.value), low + 1)
