"""The messages of threshold decryption: a leader's request, and decryption shares.

A holder of the key never opens ciphertexts that somebody else has added up. A request carries every
encrypted update as its author signed it.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.encoding import Value
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.wire import Checks, Disclosure, Purpose, WireMessage

TERM_LABEL: Final = "tclearn/sum-term/v1"
"""Domain label and FIPS 204 context of an author's signature over its encrypted update."""
REQUEST_LABEL: Final = "tclearn/sum-request/v1"
"""Domain label and FIPS 204 context of a leader's signature over its request."""
PART_LABEL: Final = "tclearn/sum-part/v1"
"""Domain label and FIPS 204 context of a holder's signature over its decryption share."""


@dataclass(frozen=True, slots=True)
class SumTerm:
    """An encrypted update, as its author signed it for the holders of the key."""

    author: NodeId
    update: Digest
    """The update's entry on the ledger: the digest of its commitment."""
    payload: bytes
    signature: bytes
    """The author's signature, with the label ``tclearn/sum-term/v1``."""


@dataclass(frozen=True, slots=True)
class SumRequest(WireMessage):
    """A leader asks key-share holders to add encrypted updates, and to decrypt the sum."""

    slot: int
    """The open slot."""
    author: NodeId
    attempt: int
    """The number of other sets of holders that were asked for this sum before."""
    responders: tuple[NodeId, ...]
    """The holders that are asked to decrypt the sum."""
    terms: tuple[SumTerm, ...]
    """The encrypted updates, sorted by author."""
    signature: bytes
    """The leader's signature, with the label ``tclearn/sum-request/v1``."""

    purpose = Purpose.OPENING
    discloses = Disclosure.CIPHERTEXTS

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire: names count as digests."""
        terms = sum(64 + len(term.payload) + len(term.signature) for term in self.terms)
        return 48 + 32 * len(self.responders) + len(self.signature) + terms

    def checks(self, height: int) -> Checks:
        """The signatures of the leader and of each author."""
        return Checks(1 + len(self.terms))


@dataclass(frozen=True, slots=True)
class PartialMessage(WireMessage):
    """A holder's decryption share of a sum."""

    slot: int
    """The open slot."""
    author: NodeId
    attempt: int
    """The attempt number of the request that this share answers."""
    partial: bytes
    """The decryption share, as residues with flooding noise and masks added."""
    signature: bytes
    """The holder's signature over the request and this share."""

    purpose = Purpose.OPENING
    discloses = Disclosure.NOTHING

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        return 56 + len(self.signature) + len(self.partial)


def sum_name(payloads: Sequence[tuple[NodeId, Digest]]) -> Digest:
    """The identifier of a sum: its authors, and the digests of their ciphertexts."""
    return digest("tclearn/sum/v1", [[author, payload] for author, payload in payloads])


def term_fields(
    launch_id: Digest, author: NodeId, slot: int, base: Digest, update: Digest, payload: Digest
) -> list[Value]:
    """The fields that an author signs: the update's place, its entry and its ciphertexts."""
    return [launch_id, author, slot, base, update, payload]


def request_fields(launch_id: Digest, request: SumRequest, name: Digest) -> list[Value]:
    """The fields that a leader signs: the sum, and the holders that decrypt it."""
    asked: list[Value] = [request.slot, request.attempt, list(request.responders)]
    return [launch_id, request.author, *asked, name]


def part_fields(
    launch_id: Digest, holder: NodeId, request: SumRequest, name: Digest, partial: Digest
) -> list[Value]:
    """The fields that a holder signs: the sum, its holders, and the decryption share."""
    asked: list[Value] = [request.slot, request.attempt, list(request.responders)]
    return [launch_id, holder, *asked, name, partial]
