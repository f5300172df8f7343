"""The phases of balloting, and the invariants of each.

It also converts between a node's ballots and the statement that announces them, in both directions.
A node restores its ballots from its last statement after a crash.

Source: Mazières 2015, section 6.2; the letters are those of `balloting`.
"""

from enum import Enum, auto
from functools import lru_cache

from tclearn.crypto.digest import Digest

from ...errors import InvariantError
from ...statements import COUNTER_MAX, Ballot, BallotStatement, Confirm, Externalized, Prepare
from .predicates import NO_BALLOT, aborts, covers, is_compatible

_STATEMENTS_MAX = 1024
"""The size of the cache of statements."""


class Phase(Enum):
    """The phase of the ballot protocol."""

    PREPARE = auto()
    CONFIRM = auto()
    EXTERNALIZE = auto()


@lru_cache(_STATEMENTS_MAX)
def build_statement(
    slot: int,
    quorum_set: Digest,
    phase: Phase,
    b: Ballot | None,
    p: Ballot | None,
    p_prime: Ballot | None,
    h: Ballot | None,
    c: Ballot | None,
) -> BallotStatement:
    """The statement of a node with this slot, quorum set, phase and ballots.

    Nodes in the same state get the same object, which their receivers recognise by its identity.
    """
    # PREPARE and CONFIRM state only the counters of c and h, and 0 for one that is not set.
    low = c.counter if c is not None else 0
    high = h.counter if h is not None else 0
    match phase:
        case Phase.PREPARE:
            return Prepare(slot, quorum_set, b or NO_BALLOT, p, p_prime, low, high)
        case Phase.CONFIRM:
            prepared = p.counter if p is not None else 0
            return Confirm(slot, quorum_set, b or NO_BALLOT, prepared, low, high)
        case Phase.EXTERNALIZE:
            return Externalized(slot, quorum_set, c or NO_BALLOT, high)


def recover_state(
    statement: BallotStatement,
) -> tuple[
    Phase, Ballot, Ballot | None, Ballot | None, Ballot | None, Ballot | None, Digest | None
]:
    """The state behind a statement: the phase, and b, p, p', h, c and z."""
    match statement:
        case Prepare(ballot=b, prepared=p, prepared_prime=p_prime):
            h = Ballot(statement.high_counter, b.value) if statement.high_counter else None
            c = Ballot(statement.commit_counter, b.value) if statement.commit_counter else None
            z = h.value if h is not None else None
            return Phase.PREPARE, b, p, p_prime, h, c, z
        case Confirm(ballot=b):
            p = Ballot(statement.prepared_counter, b.value)
            h = Ballot(statement.high_counter, b.value)
            c = Ballot(statement.commit_counter, b.value)
            return Phase.CONFIRM, b, p, None, h, c, b.value
        case Externalized(commit=c):
            # EXTERNALIZE states neither b nor p: it implies an infinite counter for both.
            b = Ballot(COUNTER_MAX, c.value)
            h = Ballot(statement.high_counter, c.value)
            return Phase.EXTERNALIZE, b, b, None, h, c, c.value


def check_invariants(
    phase: Phase,
    b: Ballot | None,
    p: Ballot | None,
    p_prime: Ballot | None,
    h: Ballot | None,
    c: Ballot | None,
) -> None:
    """Check the invariants of b, p, p', h and c.

    Raises:
        InvariantError: Naming what does not hold.
    """
    if phase is not Phase.PREPARE and (not b or not p or not h or not c):
        raise InvariantError(f"expected b, p, h and c in {phase.name}")
    if p_prime and not aborts(p, p_prime):
        raise InvariantError("expected p' below p and incompatible with it")
    if h and not (b and covers(b, h)):
        raise InvariantError("expected h no higher than b and compatible with it")
    if phase is Phase.CONFIRM and not (p and h and is_compatible(p, h)):
        raise InvariantError("expected p compatible with h in CONFIRM")
    if c and not (h and covers(h, c)):
        raise InvariantError("expected c no higher than h and compatible with it")
