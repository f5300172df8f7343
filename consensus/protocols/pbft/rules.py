"""Rules over PBFT statements: which value a new view keeps, and which pairs contradict.

Pure functions over statements; `consensus.protocols.pbft.node` and `consensus.proofs.forensics`
share them.

Source: Castro and Liskov, Practical Byzantine Fault Tolerance (OSDI 1999), section 4.
"""

from collections.abc import Iterable, Sequence
from itertools import chain, pairwise

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ...statements import (
    NewView,
    PbftStatement,
    PrePrepare,
    Statement,
    ViewChange,
    ViewCommit,
    ViewPrepare,
)

Prepared = tuple[int, Digest]
"""A view and the value that was prepared in it."""


def claim_of(change: ViewChange) -> Prepared | None:
    """The last prepared value that a view change claims."""
    if change.prepared_view is None or change.prepared_value is None:
        return None
    return change.prepared_view, change.prepared_value


def last_prepared(changes: Iterable[ViewChange]) -> Prepared | None:
    """The value that a new view must carry: the claim of the highest view."""
    # PBFT 4.4: O holds a pre-prepare for the highest numbered view in V.
    claims = filter(None, map(claim_of, changes))
    return max(claims, default=None)


def rank(change: ViewChange) -> tuple[Prepared, ...]:
    """The key that sorts view changes by their claims. One without a claim is the lowest."""
    claim = claim_of(change)
    return () if claim is None else (claim,)


def carries(value: Digest, changes: Iterable[Sequence[ViewChange]]) -> bool | None:
    """Whether a new view with this value carries the last prepared value.

    Args:
        changes: The view changes of each node that the new view names. A faulty node may have
            signed several, and the primary may have used any one of them.

    Returns:
        True if the value can be the last prepared one. Otherwise False if the primary was free to
        choose a value, and None if it had to carry another one, so that the new view is invalid.
    """
    by_node = list(changes)
    # Whichever view change of a node the primary received, it claimed no less than the lowest.
    forced = last_prepared(min(node_changes, key=rank) for node_changes in by_node)
    claims = filter(None, map(claim_of, chain.from_iterable(by_node)))
    allowed = [claim for claim in claims if forced is None or claim >= forced]
    if any(claimed == value for _, claimed in allowed):
        return True
    if forced is None:
        return False
    return None


def is_list_of_nodes(names: Sequence[NodeId]) -> bool:
    """Whether names are sorted and unique, as a new view must list them."""
    return all(before < after for before, after in pairwise(names))


def find_defect(statement: PbftStatement) -> str | None:
    """Why no correct node signs this statement in any state; None if one may."""
    match statement:
        case ViewPrepare() | ViewCommit():
            lowest_view = 0
        case PrePrepare(view=view):
            if view != 0:
                return f"expected a new view to open view {view}, found a pre-prepare"
            lowest_view = 0
        case ViewChange(view=view, prepared_view=prepared, prepared_value=value):
            if (prepared is None) != (value is None):
                return "expected a prepared view and its value together, found one of them"
            if prepared is not None and not 0 <= prepared < view:
                return f"expected a prepared view below {view}, found {prepared}"
            lowest_view = 1
        case NewView(changes=changes):
            if not is_list_of_nodes(changes):
                return "expected the senders of view changes sorted and without duplicates"
            lowest_view = 1
    if statement.view < lowest_view:
        return f"expected a view from {lowest_view} on, found {statement.view}"
    return None


def contradicts(first: PbftStatement, second: PbftStatement) -> str | None:
    """Why no correct node signs both statements, in either order; None if one may.

    Two statements cannot show every fault. A correct node that prepared in view v and then left it
    signs the same pair as a faulty node that left v and then prepared in it.
    """
    if first.slot != second.slot or first == second:
        return None
    # A node accepts one proposal in a view; all that it says of that view names its value
    # (PBFT 4.2: "it has not accepted a pre-prepare for view v and sequence number n containing a
    # different digest"; 4.4: what a view change claims was prepared in that view at its sender).
    one = _accepted_proposal(first)
    other = _accepted_proposal(second)
    if one is not None and other is not None:
        view, value = one
        other_view, other_value = other
        if view == other_view and value != other_value:
            return f"two values in view {view}"
    match first, second:
        case (NewView(view=view), NewView(view=again)) if view == again:
            return f"two new views {view}"
        case ViewChange(), ViewChange():
            earlier, later = sorted((first, second), key=lambda change: change.view)
            return _two_changes(earlier, later)
        case ViewCommit() as commit, ViewChange() as change:
            return _omits_prepared((commit.view, commit.value), change)
        case ViewChange() as change, ViewCommit() as commit:
            return _omits_prepared((commit.view, commit.value), change)
        case _:
            return None


def _accepted_proposal(statement: Statement) -> Prepared | None:
    """The proposal that a statement of PBFT shows its signer to have accepted."""
    match statement:
        case PrePrepare() | NewView() | ViewPrepare() | ViewCommit():
            return statement.view, statement.value
        case ViewChange():
            return claim_of(statement)
        case _:
            return None


def _omits_prepared(prepared: Prepared, change: ViewChange) -> str | None:
    """The accusation if a view change omits what its sender had prepared (amnesia), or None."""
    view, _ = prepared
    if view >= change.view:
        return None
    # A node commits in no view below one that it asked for (PBFT 4.4: it "stops accepting
    # messages"), so the commit was signed first and the view change had to claim it or a later one.
    claim = claim_of(change)
    if claim is None or claim[0] < view:
        return f"committed in view {view}, forgotten in the view change to {change.view}"
    return None


def _two_changes(earlier: ViewChange, later: ViewChange) -> str | None:
    """Why no correct node signs both view changes; None if one may."""
    if earlier.view == later.view:
        return f"two view changes to view {earlier.view}"
    before = claim_of(earlier)
    if before is not None and (reason := _omits_prepared(before, later)):
        return reason
    # Once a node has asked for a view, it prepares nothing in a lower one. If the later view
    # change has a higher claim, that must therefore be of `earlier.view` or above.
    after = claim_of(later)
    if after is None:
        return None
    view_before = -1 if before is None else before[0]
    view_after, _ = after
    if view_before < view_after < earlier.view:
        return f"prepared in view {view_after}, not yet in the view change to {earlier.view}"
    return None
