"""Federated voting over the latest statement of each node.

Most nodes send the same statement. Equal statements are therefore grouped, with a bit mask of their
senders, and a predicate is evaluated once per group. The tests compare it with a naive version.

A *query* asks whether the senders of some statements contain a quorum or a v-blocking set. Most
messages change no answer, so the owner of a tally, `Nomination` or `Balloting`, skips them:

1. It calls `Tally.watch`, applies its rules to a statement, and calls `Tally.rest`.
2. If every query in between was false, the tally notes the *shortfall*: the fewest nodes that one
   of them lacked. Fewer messages than that cannot make a query true.
3. Until then, `Tally.record` returns False for an equal statement, and the owner skips its rules.
   A change of the owner's state, or a statement that causes new queries, ends this early.

Source: Mazières 2015, section 5; draft-mazieres-dinrg-scp-05, section 3.1; stellar-core
``Slot::federatedAccept`` and ``federatedRatify``, ``LocalNode::isQuorum``.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Set
from dataclasses import dataclass, field
from typing import Protocol

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ...quorums.bitsets import (
    SliceMask,
    greatest_quorum_mask,
    is_blocking,
    is_slice,
    names_each_once,
)
from ...statements import Externalized, ScpStatement


class ParsedStatement(Protocol):
    """A parsed statement."""

    @property
    def terms(self) -> Set[Hashable]:
        """The subjects of the quorum queries that this statement can cause, such as its ballots."""
        ...


_SINGLETON = SliceMask(threshold=0, validators=0, inner_sets=(), blocking=1)
"""The quorum set {self} of each sender of EXTERNALIZE: satisfied wherever its sender is."""

_UNLIMITED_SHORTFALL = 1 << 62
"""The initial minimum of the nodes that a quorum query lacked; it exceeds any node count."""


@dataclass(slots=True, eq=False)
class Group[StatementT: ScpStatement, ParsedT: ParsedStatement]:
    """Nodes whose latest statements are equal."""

    statement: StatementT
    """The latest statement of these nodes."""
    meaning: ParsedT
    """The statement, parsed once."""
    claim: Digest | None
    """The digest of the quorum set that the statement claims; None for EXTERNALIZE, which counts
    with the quorum set {sender}."""
    heard: StatementT
    """The copy of `statement` that arrived last. `Tally.group` finds it by `id`, for speed."""
    members: int = 0
    """The bit mask of the nodes in this group."""
    follows: "set[Group[StatementT, ParsedT] | None]" = field(default_factory=set)
    """The groups whose statement this one is known to follow legally, so that the step need not be
    checked again. None stands for a sender without an earlier statement."""
    quiet_version: int = -1
    """The `Tally` version at which all quorum queries about this statement were false."""
    quiet_until: int = 0
    """The `Tally`'s statement count up to which quorum queries about this group stay false."""


class Tally[StatementT: ScpStatement, ParsedT: ParsedStatement]:
    """The latest statement of each node in one slot, and one node's quorum queries over them."""

    def __init__(
        self,
        own: SliceMask,
        quorum_masks: Mapping[Digest, SliceMask],
        read: Callable[[StatementT], ParsedT],
    ) -> None:
        """Start without statements.

        `own` is the quorum set of the querying node. `quorum_masks` has the quorum sets that
        statements may claim, and may grow. `read` parses a statement for the predicates.
        """
        self.groups: dict[StatementT, Group[StatementT, ParsedT]] = {}
        """Each distinct latest statement with its senders."""
        self.latest: dict[NodeId, Group[StatementT, ParsedT]] = {}
        """The group of each node that has sent a statement."""
        self._own = own
        self._quorum_masks = quorum_masks
        self._read = read
        self._claims: dict[Digest | None, int] = {}
        """The bits of the nodes that claim each quorum set."""
        self._heard: dict[int, Group[StatementT, ParsedT]] = {}
        """The groups by the `id` of their `Group.heard`, which avoids hashing a statement."""
        # The remaining fields only serve to skip queries: see `rest`.
        self._names_each_once = names_each_once(own)
        """Whether the quorum set names no node twice, so that one node adds at most one entry."""
        self._version = 0
        """A counter that rises whenever earlier results of queries become invalid."""
        self._recorded = 0
        """The number of statements recorded so far."""
        self._watched_version = -1
        """The version at the last `watch`."""
        self._unanswered = 0
        """The number of quorum queries since `watch` that were not found to be false."""
        self._least_shortfall = _UNLIMITED_SHORTFALL
        """The fewest nodes that any false quorum query since `watch` lacked."""

    def group(self, statement: StatementT) -> Group[StatementT, ParsedT]:
        """The group of a statement: a new, empty one if no node's latest statement is equal."""
        group = self._heard.get(id(statement))
        if group is not None and group.heard is statement:
            return group
        group = self.groups.get(statement)
        if group is not None:
            # An equal statement in another object: recognise that one from now on.
            self._heard.pop(id(group.heard), None)
            group.heard = statement
            self._heard[id(statement)] = group
            return group
        claim = None if isinstance(statement, Externalized) else statement.quorum_set
        return Group(statement, self._read(statement), claim, statement)

    def record(self, node: NodeId, bit: int, group: Group[StatementT, ParsedT]) -> bool:
        """Store a node's latest statement; return False if it cannot change any quorum query."""
        self._recorded += 1
        old = self.latest.get(node)
        self.latest[node] = group
        if not group.members:
            self._open(group)
        group.members |= bit
        if old is not None:
            old.members &= ~bit
            if not old.members:
                del self.groups[old.statement]
                self._heard.pop(id(old.heard), None)
                old.follows.clear()  # or each group would keep all earlier ones in memory
        if old is None or old.claim != group.claim:
            self._claim(bit, old, group.claim)
        if group.quiet_version != self._version:
            return True
        return self._recorded > group.quiet_until

    def _claim(
        self, bit: int, old: Group[StatementT, ParsedT] | None, claim: Digest | None
    ) -> None:
        """Note that a node claims another quorum set than before."""
        if old is not None:
            left = self._claims[old.claim] & ~bit
            if left:
                self._claims[old.claim] = left
            else:
                del self._claims[old.claim]
        self._claims[claim] = self._claims.get(claim, 0) | bit

    def _open(self, group: Group[StatementT, ParsedT]) -> None:
        """Register a new group of senders; if it causes new quorum queries, drop cached results."""
        terms = group.meaning.terms
        known = [other.meaning.terms for other in self.groups.values()]
        # If a single group has all the terms, the union need not be built.
        is_in_one_group = any(terms <= other_terms for other_terms in known)
        is_known = is_in_one_group or terms <= frozenset().union(*known)
        if not is_known:
            self._version += 1
        self.groups[group.statement] = group
        self._heard[id(group.heard)] = group

    def snapshot(self) -> frozenset[tuple[NodeId, StatementT]]:
        """The latest statement of each node, regardless of the order of arrival."""
        return frozenset((node, group.statement) for node, group in self.latest.items())

    def restore(
        self, statements: Iterable[tuple[NodeId, StatementT]], bits: Mapping[NodeId, int]
    ) -> None:
        """Fill an empty tally with the latest statements of a snapshot."""
        for node, statement in sorted(statements, key=_by_node):
            self.record(node, bits[node], self.group(statement))

    def senders(self, predicate: Callable[[ParsedT], bool]) -> int:
        """The bits of the nodes whose latest statement satisfies ``predicate``."""
        # Each query starts here. It prevents skipping unless `_note_shortfall` finds it false.
        self._unanswered += 1
        senders = 0
        for group in self.groups.values():
            if predicate(group.meaning):
                senders |= group.members
        return senders

    def accepts(
        self, voted: Callable[[ParsedT], bool], accepted: Callable[[ParsedT], bool]
    ) -> bool:
        """Whether this node accepts: a v-blocking set accepted, or a quorum voted or accepted."""
        accepting = self.senders(accepted)
        # SCP paper, definition of accepting: case 2 is cheaper and goes first, then case 1.
        if self.blocks(accepting):
            return True
        voting = self.senders(voted)
        return self.convinces(accepting | voting)

    def ratifies(self, accepted: Callable[[ParsedT], bool]) -> bool:
        """Whether this node confirms: a quorum accepted (SCP paper, definition of confirming)."""
        return self.convinces(self.senders(accepted))

    def blocks(self, members: int) -> bool:
        """Whether ``members`` hits every slice of this node."""
        own = self._own
        shortfall = own.blocking - (own.validators & members).bit_count()
        if shortfall > 0:
            for inner in own.inner_sets:
                if is_blocking(inner, members):
                    shortfall -= 1
        if shortfall > 0:
            return self._note_shortfall(shortfall)
        return True

    def convinces(self, members: int) -> bool:
        """Whether ``members`` contains a quorum, by the claims made, that satisfies this node."""
        own = self._own
        shortfall = own.threshold - (own.validators & members).bit_count()
        if shortfall > 0:
            for inner in own.inner_sets:
                if is_slice(inner, members):
                    shortfall -= 1
            # The quorum is a subset of the members: if they contain no slice, it has none.
            if shortfall > 0:
                return self._note_shortfall(shortfall)
        # A slice of this node is not enough: in a quorum, every member has a slice too.
        claims = []
        for claim, nodes in self._claims.items():
            if claim is None:
                claims.append((_SINGLETON, nodes))
            else:
                claims.append((self._quorum_masks[claim], nodes))
        quorum = greatest_quorum_mask(members, claims)
        if is_slice(own, quorum):
            return True
        # A single further node may satisfy the members that lack a slice.
        return self._note_shortfall(1)

    # Skipping queries whose answer cannot have changed.

    def _note_shortfall(self, shortfall: int) -> bool:
        """Record how many nodes a failed quorum query lacked, and return False as its answer."""
        self._unanswered -= 1
        if shortfall < self._least_shortfall:
            self._least_shortfall = shortfall
        return False

    def changed(self) -> None:
        """Invalidate cached quorum query results, because this node's state has changed."""
        self._version += 1

    def watch(self) -> None:
        """Start recording the quorum queries that a new statement causes, until `rest`."""
        self._watched_version = self._version
        self._unanswered = 0
        self._least_shortfall = _UNLIMITED_SHORTFALL

    def rest(self, group: Group[StatementT, ParsedT]) -> None:
        """If all quorum queries since `watch` failed, note how many equal statements to skip.

        Each message adds at most one node to any set of senders, and removing a node makes no query
        true.
        """
        if self._version == self._watched_version and not self._unanswered:
            group.quiet_version = self._version
            # A node that the quorum set names twice may make up more than one of the shortfall.
            messages_needed = self._least_shortfall if self._names_each_once else 1
            group.quiet_until = self._recorded + messages_needed - 1


def _by_node(entry: tuple[NodeId, ScpStatement]) -> NodeId:
    return entry[0]
