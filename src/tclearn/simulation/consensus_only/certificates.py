"""Builds and checks the certificates that prove a decision in a consensus-only run.

A certificate is a quorum of *deciding* statements, such as commits, for one value. Hospitals send
it to peers that lag.
"""

from collections.abc import Mapping, Sequence
from typing import TypeAlias

from tclearn.consensus.errors import CertificateError
from tclearn.consensus.proofs.certificate import (
    attempt_of,
    check_decision,
    decided_value,
    deciding_kinds,
)
from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.consensus.statements import Confirm, Externalized, Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .wire import Certificate, Signed

SLOTS_KEPT_MAX = 1000
"""The number of slots whose deciding statements are kept; a host further behind gets no help."""

_VoteKey: TypeAlias = tuple[NodeId, int, Digest]
"""The voter, the view and the value of a deciding statement."""


class Evidence:
    """The commits and other deciding votes that an instance has seen, kept for certificates."""

    __slots__ = ("_kinds", "_slots")

    def __init__(self, protocol: str) -> None:
        self._kinds = frozenset(deciding_kinds(protocol))
        self._slots: dict[int, dict[_VoteKey, Statement]] = {}
        """By slot and vote, the statement of the highest rank. Only the highest `SLOTS_KEPT_MAX`
        slots are kept."""

    def take(self, node: NodeId, statement: Statement) -> None:
        """Keep a statement if it can be part of a certificate: a node's last one for each value."""
        if type(statement) not in self._kinds or (value := decided_value(statement)) is None:
            return
        held = self._slots.get(statement.slot)
        if held is None:
            held = self._slots[statement.slot] = {}
            if len(self._slots) > SLOTS_KEPT_MAX:
                del self._slots[min(self._slots)]
        # Commits count by view (PBFT), and both votes of an equivocator count (ADR 0003).
        key = node, attempt_of(statement), value
        before = held.get(key)
        if before is None or _rank(statement) > _rank(before):
            held[key] = statement

    def votes(self, slot: int, value: Digest) -> tuple[Signed, ...]:
        """Return all stored deciding statements for a value in a slot, with their signers."""
        held = sorted(self._slots.get(slot, {}).items())
        return tuple((voter, vote) for (voter, _, voted), vote in held if voted == value)

    def certificate(
        self, slot: int, value: Digest, node: NodeId, quorum_sets: QuorumSets
    ) -> tuple[Signed, ...] | None:
        """Return a quorum of stored votes that proves `value` to `node`; None if too few."""
        views: dict[int, dict[NodeId, Statement]] = {}
        for (voter, view, voted), statement in self._slots.get(slot, {}).items():
            if voted == value:
                views.setdefault(view, {})[voter] = statement
        for _, statements in sorted(views.items()):
            try:
                quorum = check_decision(statements, node, quorum_sets)
            except CertificateError:
                continue
            return tuple((voter, statements[voter]) for voter in sorted(quorum))
        return None


def _rank(statement: Statement) -> tuple[int, ...]:
    """A sort key for one node's deciding statements on one value; a later one ranks higher."""
    match statement:
        case Confirm():
            counters = (statement.prepared_counter, statement.commit_counter)
            return (0, statement.ballot.counter, *counters, statement.high_counter)
        case Externalized(high_counter=high):
            return (1, high)
        case _:
            return ()


def check_trial_certificate(
    certificate: Certificate, protocol: str, node: NodeId, quorum_sets: QuorumSets
) -> None:
    """Check that a certificate decides its value for a node.

    Raises:
        CertificateError: Saying what was expected and found.
    """
    statements: dict[NodeId, Statement] = {}
    for voter, statement in certificate.statements:
        if voter in statements:
            raise CertificateError(f"expected each voter once, found {voter} twice")
        if statement.slot != certificate.slot or not isinstance(
            statement, deciding_kinds(protocol)
        ):
            raise CertificateError(f"expected what decides slot {certificate.slot} by {voter}")
        if decided_value(statement) != certificate.value:
            raise CertificateError(f"expected one value, found another one by {voter}")
        statements[voter] = statement
    check_decision(statements, node, quorum_sets)


def statements_for(
    value: Digest, protocol: str, by_node: Mapping[NodeId, Sequence[Statement]], slot: int
) -> Sequence[tuple[Signed, ...]]:
    """Group all hospitals' deciding statements for a value by view, as possible certificates.

    If the value was decided, one of these groups decided it.
    """
    views: dict[int, dict[NodeId, Statement]] = {}
    for node, statements in by_node.items():
        for statement in statements:
            is_deciding = isinstance(statement, deciding_kinds(protocol)) and statement.slot == slot
            if not is_deciding or decided_value(statement) != value:
                continue
            view = attempt_of(statement)
            held = views.setdefault(view, {})
            if node not in held or _rank(statement) > _rank(held[node]):
                held[node] = statement
    return [tuple(sorted(views[view].items())) for view in sorted(views)]
