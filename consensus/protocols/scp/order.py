"""Validates and orders one node's SCP statements, and detects contradictions between them.

A statement is *sane* if its fields are consistent with each other. It is *newer* if it replaces the
sender's previous statement. Two statements *contradict* if no correct node signs both, which makes
them evidence of misbehaviour. `balloting` explains the letters.

Source: draft-mazieres-dinrg-scp-05, sections 3.2 and 3.5 to 3.8; stellar-core ``isStatementSane``,
``isNewerStatement``. The rules of `contradicts` are derived from the transitions of `balloting`: no
node that follows them signs two such statements, whatever the others do. They do not cover
violations that need more than two statements.
"""

from functools import lru_cache
from itertools import pairwise

from tclearn.crypto.digest import DIGEST_SIZE, Digest

from ...statements import (
    COUNTER_MAX,
    Ballot,
    BallotStatement,
    Confirm,
    Externalized,
    Nominate,
    Prepare,
    ScpStatement,
)
from .predicates import NO_BALLOT, aborts

NOMINATED_MAX = 4096
"""The most values that one nomination may name."""

_MOVES_MAX = 4096
"""The size of the cache of comparisons: all nodes of a run compare the same pairs."""

_RANK = {Prepare: 0, Confirm: 1, Externalized: 2}
"""PREPARE < CONFIRM < EXTERNALIZE."""


def find_defect(statement: ScpStatement) -> str | None:
    """Return why an SCP statement's fields are inconsistent, or None if it is well formed."""
    match statement:
        case Nominate():
            return _nominate_defect(statement)
        case Prepare():
            return _prepare_defect(statement)
        case Confirm():
            return _confirm_defect(statement)
        case Externalized():
            return _externalized_defect(statement)


def _nominate_defect(statement: Nominate) -> str | None:
    if not statement.votes and not statement.accepted:
        return "expected a nomination of at least one value, found none"
    for values in (statement.votes, statement.accepted):
        if len(values) > NOMINATED_MAX:
            return f"expected at most {NOMINATED_MAX} values, found {len(values)}"
        if any(len(value) != DIGEST_SIZE for value in values):
            return f"expected values of {DIGEST_SIZE} bytes"
        if any(low >= high for low, high in pairwise(values)):
            return "expected the nominated values sorted and without duplicates"
    return None


def _prepare_defect(statement: Prepare) -> str | None:
    ballot = statement.ballot
    prepared = statement.prepared
    prime = statement.prepared_prime
    low = statement.commit_counter
    high = statement.high_counter
    for checked_ballot in (ballot, prepared, prime):
        if checked_ballot is not None and not _is_ballot(checked_ballot):
            return _describe_bad_ballot(checked_ballot)
    if prepared is not None and prime is not None and not aborts(prepared, prime):
        return "expected p' below p and incompatible with it"
    # A ballot is accepted as prepared before it is confirmed. The counter 0 stands for none.
    high_max = prepared.counter if prepared is not None else 0
    if not 0 <= high <= high_max:
        return f"expected nH of at most the counter of p, found {high}"
    if low != 0 and not 1 <= low <= high <= ballot.counter:
        return f"expected nC <= nH <= {ballot.counter}, found nC {low} and nH {high}"
    return None


def _confirm_defect(statement: Confirm) -> str | None:
    ballot = statement.ballot
    low = statement.commit_counter
    high = statement.high_counter
    if not _is_ballot(ballot):
        return _describe_bad_ballot(ballot)
    if not 1 <= low <= high <= ballot.counter:
        return f"expected 1 <= nC <= nH <= {ballot.counter}, found nC {low} and nH {high}"
    if not 1 <= statement.prepared_counter <= COUNTER_MAX:
        return f"expected nP of 1 to {COUNTER_MAX}, found {statement.prepared_counter}"
    return None


def _externalized_defect(statement: Externalized) -> str | None:
    commit = statement.commit
    high = statement.high_counter
    if not _is_ballot(commit):
        return _describe_bad_ballot(commit)
    if not commit.counter <= high <= COUNTER_MAX:
        return f"expected nH of {commit.counter} to {COUNTER_MAX}, found {high}"
    return None


def _is_ballot(ballot: Ballot) -> bool:
    return 1 <= ballot.counter <= COUNTER_MAX and len(ballot.value) == DIGEST_SIZE


def _describe_bad_ballot(ballot: Ballot) -> str:
    return (
        f"expected a ballot of a counter of 1 to {COUNTER_MAX} and a value of {DIGEST_SIZE} bytes, "
        f"found counter {ballot.counter} and {len(ballot.value)} bytes"
    )


def is_newer(old: ScpStatement, new: ScpStatement) -> bool:
    """Whether ``new`` replaces ``old`` as the latest statement of the node that signed both."""
    if isinstance(old, Nominate) and isinstance(new, Nominate):
        return _grows(old, new)
    if isinstance(old, Nominate) or isinstance(new, Nominate):
        return False  # nomination and balloting run side by side
    if type(old) is not type(new):
        return _RANK[type(old)] < _RANK[type(new)]
    return _sort_key(old) < _sort_key(new)


@lru_cache(_MOVES_MAX)
def move(old: ScpStatement, new: ScpStatement) -> tuple[bool, bool]:
    """Compare two statements of one node: whether ``new`` is newer, and whether they contradict."""
    return is_newer(old, new), contradicts(old, new)


def _grows(old: Nominate, new: Nominate) -> bool:
    """Whether a nomination keeps all values of an earlier one, and adds at least one."""
    if len(old.votes) + len(old.accepted) >= len(new.votes) + len(new.accepted):
        return False
    return set(old.votes) <= set(new.votes) and set(old.accepted) <= set(new.accepted)


_SortKey = tuple[Ballot, Ballot, Ballot, int]
"""The sort key of a ballot statement: b, p, p' and the counter of h."""


def _sort_key(statement: BallotStatement) -> _SortKey:
    """The position of a statement among those of its type; CONFIRM implicitly has no p'."""
    match statement:
        case Prepare():
            prepared = statement.prepared or NO_BALLOT
            prime = statement.prepared_prime or NO_BALLOT
            return (statement.ballot, prepared, prime, statement.high_counter)
        case Confirm():
            prepared = Ballot(statement.prepared_counter, Digest(b""))
            return (statement.ballot, prepared, NO_BALLOT, statement.high_counter)
        case Externalized():
            return (NO_BALLOT, NO_BALLOT, NO_BALLOT, 0)  # there is only one: none is newer


def contradicts(first: ScpStatement, second: ScpStatement) -> bool:
    """Whether no correct node signs both statements in one slot, in whatever order.

    Two nominations contradict if neither contains the other. Two ballot statements contradict if
    neither is newer, if they accept the commit of different values, or if the newer one cannot
    follow the older one. Equal statements never contradict, nor does a nomination contradict a
    ballot statement.
    """
    if first == second:
        return False
    if isinstance(first, Nominate) != isinstance(second, Nominate):
        return False
    if is_newer(second, first):
        first, second = second, first
    elif not is_newer(first, second):
        return True  # each statement of a correct node is newer than its previous one
    match first, second:
        case Prepare(), Prepare():
            return not _may_follow_prepare(first, second)
        case Confirm(), Confirm():
            return not _may_follow_confirm(first, second)
        case Confirm(), Externalized():
            return first.ballot.value != second.commit.value
        case _:
            # A nomination may grow in any way. After a PREPARE, a v-blocking set can make a node
            # accept the commit of any value.
            return False


def _may_follow_confirm(old: Confirm, new: Confirm) -> bool:
    """Whether ``new`` keeps the value that ``old`` has fixed, and lowers none of b, p and h."""
    return (
        old.ballot.value == new.ballot.value
        and old.ballot.counter <= new.ballot.counter
        and old.prepared_counter <= new.prepared_counter
        and old.high_counter <= new.high_counter
    )


def _may_follow_prepare(old: Prepare, new: Prepare) -> bool:
    """Whether a correct node may sign ``new`` after ``old``, which is older in the order."""
    checks = (_ballot_rises, _prepared_rises, _high_rises, _commit_is_kept, _commit_is_free)
    return all(check(old, new) for check in checks)


def _ballot_rises(old: Prepare, new: Prepare) -> bool:
    """At one counter the value of b changes only to that of h (SCP paper, ballot step 8)."""
    same_counter = old.ballot.counter == new.ballot.counter
    if same_counter and old.ballot.value != new.ballot.value:
        return new.high_counter == new.ballot.counter
    return True


def _prepared_rises(old: Prepare, new: Prepare) -> bool:
    """Both p and p' only rise, and a p whose value is given up stays behind as p' (step 1)."""
    p_old = old.prepared or NO_BALLOT
    p_new = new.prepared or NO_BALLOT
    prime_old = old.prepared_prime or NO_BALLOT
    prime_new = new.prepared_prime or NO_BALLOT
    if p_old.value != p_new.value and prime_new < p_old:
        return False
    return p_old <= p_new and prime_old <= prime_new


def _high_rises(old: Prepare, new: Prepare) -> bool:
    """On one ballot, h only rises (step 2)."""
    return old.ballot != new.ballot or old.high_counter <= new.high_counter


def _commit_is_kept(old: Prepare, new: Prepare) -> bool:
    """A vote to commit is given up only when a ballot that aborts it was accepted (step 1)."""
    if not old.commit_counter:
        return True
    same_value = old.ballot.value == new.ballot.value
    if new.commit_counter and same_value:
        return old.commit_counter <= new.commit_counter
    high = Ballot(old.high_counter, old.ballot.value)
    return aborts(new.prepared, high) or aborts(new.prepared_prime, high)


def _commit_is_free(old: Prepare, new: Prepare) -> bool:
    """A node never votes to commit a ballot that its own vote to prepare aborted (step 3)."""
    if not new.commit_counter or old.ballot.value == new.ballot.value:
        return True
    return old.ballot < Ballot(new.commit_counter, new.ballot.value)
