"""The messages of a trial, with their sizes on the wire."""

from collections.abc import Sequence
from dataclasses import dataclass

from tclearn.consensus.messages import Receive
from tclearn.consensus.statements import Statement, signing_fields
from tclearn.crypto.digest import Digest
from tclearn.crypto.digest import digest as digest_of
from tclearn.crypto.encoding import encode
from tclearn.crypto.keys.identity import NodeId

CHAIN_ID = digest_of("tclearn/trial/v1", ["chain"])
"""Stands for the core hash of a genesis block in what is measured."""

Signed = tuple[NodeId, Statement]
"""A statement and who said it; a trial makes no signatures, and nobody forges any."""


@dataclass(slots=True)
class Parcel:
    """A statement on its way, with those of others that are to be taken in first."""

    slot: int
    """The slot it belongs to."""
    events: tuple[Receive, ...]
    """What a receiver gives its node, in order; made once for all receivers."""
    size_bytes: int
    """Bytes on the wire."""
    waiting: bool
    """Whether its sender waits for the decision of the slot."""


@dataclass(frozen=True, slots=True)
class Certificate:
    """The statements by which a slot was decided: checked by whoever gets it, never believed."""

    slot: int
    """The slot."""
    value: Digest
    """The value that they decide."""
    statements: tuple[Signed, ...]
    """Statements of kinds that decide, all for the value."""


@dataclass(frozen=True, slots=True)
class Missed:
    """What an asker missed."""

    reached: int
    """The slot that is open for the host that answers."""
    certificates: tuple[Certificate, ...]
    """How slots that follow each other were decided."""
    said: tuple[Parcel, ...]
    """What the host itself said in the slot that is open for it."""
    size_bytes: int
    """Bytes on the wire."""

    @property
    def slot(self) -> None:
        """It belongs to no slot."""

    @property
    def waiting(self) -> bool:
        """It is an answer."""
        return False


def statement_bytes(signed: Signed, quorum_set: Digest, signature_bytes: int) -> int:
    """The bytes of a statement and its signature.

    Args:
        signed: The statement and its author.
        quorum_set: Digest of the quorum set that the author declares.
        signature_bytes: The size of a signature.
    """
    node, statement = signed
    _, fields = signing_fields(statement, CHAIN_ID, node, quorum_set)
    return len(encode(fields)) + signature_bytes


def receipts(
    node: NodeId, statement: Statement, supporting: Sequence[Signed]
) -> tuple[Receive, ...]:
    """What a receiver gives its node."""
    return (*(Receive(*each) for each in supporting), Receive(node, statement))
