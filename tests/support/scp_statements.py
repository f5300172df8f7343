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


def some_ballot(rng: random.Random) -> Ballot:
    return Ballot(rng.choice((1, 2, 3, COUNTER_MAX)), rng.choice(VALUES))


def some_statement(rng: random.Random, claims: list[Digest]) -> BallotStatement:
    claim, ballot, low = rng.choice(claims), some_ballot(rng), rng.randint(1, 3)
    match rng.choice(("prepare", "prepare", "confirm", "externalize")):
        case "prepare":
            p, prime = (rng.choice((None, some_ballot(rng))) for _ in range(2))
            low = rng.randint(0, 2)
            return Prepare(1, claim, ballot, p, prime, low, low + rng.randint(0, 1))
        case "confirm":
            return Confirm(1, claim, ballot, rng.randint(1, 3), low, low + 1)
        case _:
            return Externalized(1, claim, Ballot(low, ballot.value), low + 1)
