"""The messages of a consensus-only run (trial), with their sizes on the wire."""

from dataclasses import dataclass
from functools import lru_cache
from typing import TypeAlias

from tclearn.consensus.messages import Receive
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.statements import Statement, signing_fields
from tclearn.crypto.digest import Digest
from tclearn.crypto.digest import digest as digest_of
from tclearn.crypto.encoding import encode
from tclearn.crypto.keys.identity import NodeId

CHAIN_ID = digest_of("tclearn/trial/v1", ["chain"])
"""Takes the place of a genesis block's core hash when sizes are measured."""

Signed = tuple[NodeId, Statement]
"""A statement with its author; a trial makes no signatures, and none can be forged."""

_KEPT_MAX = 10_000
"""The most statements that a `Catalogue` holds."""

_Entry: TypeAlias = tuple[Receive, int]
"""The input that a signed statement is for its receivers, and its bytes on the wire."""


@dataclass(slots=True)
class StatementEnvelope:
    """A statement in flight, with the statements of others that support it."""

    slot: int
    events: tuple[Receive, ...]
    """The inputs for the receiver's node, in order; all receivers share them."""
    size_bytes: int
    """Bytes on the wire."""
    waiting: bool
    """Whether its sender waits for the decision of the slot."""
    notable: bool
    """Whether the receiver must keep these statements, because a lagging peer may ask for them."""
    bits: tuple[int, ...] = ()
    """The bit of each event, if all are verdicts and proposals: see `relays`."""
    mask: int = 0
    """The bitwise OR of `bits`."""


@dataclass(frozen=True, slots=True)
class Certificate:
    """The statements that decided a slot; every receiver checks them."""

    slot: int
    value: Digest
    """The value that the statements decide."""
    statements: tuple[Signed, ...]
    """Statements of kinds that decide, all for the value."""


@dataclass(frozen=True, slots=True)
class SyncResponse:
    """The answer to a `SyncRequest`."""

    reached: int
    """The open slot of the answering host."""
    certificates: tuple[Certificate, ...]
    """The certificates of consecutive slots."""
    open_statements: tuple[StatementEnvelope, ...]
    """The proposals and the answering host's own statements in its open slot."""
    size_bytes: int
    """Bytes on the wire."""

    @property
    def slot(self) -> None:
        """None: an answer is handled in any slot."""

    @property
    def waiting(self) -> bool:
        """False: the sender waits for nothing."""
        return False


def statement_bytes(signed: Signed, quorum_set: Digest, signature_bytes: int) -> int:
    """The bytes of a statement and its signature; `quorum_set` is the author's declared one."""
    node, statement = signed
    _, fields = signing_fields(statement, CHAIN_ID, node, quorum_set)
    return len(encode(fields)) + signature_bytes


class Catalogue:
    """A cache of signed statements and their sizes, which the replications of a study mostly share.

    Equal statements become one object, which tallies and the checker recognise by its identity.
    """

    def __init__(self, trust: CompiledQuorumSets, signature_bytes: int) -> None:
        self._trust = trust
        self._signature_bytes = signature_bytes
        self._statements: dict[Statement, Statement] = {}
        """The one object that stands for all equal statements. It keeps the ids in `_sizes` and
        `_entries` taken, so the three tables must be cleared together."""
        self._sizes: dict[tuple[int, int], int] = {}
        """The bytes on the wire, by the length of the signer's name and the statement's `id`."""
        self._entries: dict[tuple[NodeId, int], _Entry] = {}
        """The entries by signer and the statement's `id`; at most `_KEPT_MAX`."""

    def entry(self, signed: Signed) -> _Entry:
        """The input that a signed statement is for its receivers, and its bytes on the wire."""
        node, statement = signed
        return self._entries.get((node, id(statement))) or self._enter(node, statement)

    def _enter(self, node: NodeId, statement: Statement) -> _Entry:
        if len(self._entries) >= _KEPT_MAX:
            for table in (self._statements, self._sizes, self._entries):
                table.clear()
        statement = self._statements.setdefault(statement, statement)  # which keeps its id taken
        key, size_key = (node, id(statement)), (len(node), id(statement))
        if size_key not in self._sizes:  # a signer counts by its name's length alone
            quorum_set = self._trust.digests[node]
            self._sizes[size_key] = statement_bytes(
                (node, statement), quorum_set, self._signature_bytes
            )
        if key not in self._entries:
            self._entries[key] = Receive(node, statement), self._sizes[size_key]
        return self._entries[key]


@lru_cache(maxsize=2)
def shared_catalogue(trust: CompiledQuorumSets, signature_bytes: int) -> Catalogue:
    """Return the cache of statements and sizes that all trials of one coalition share."""
    return Catalogue(trust, signature_bytes)


def derive_empty_value(slot: int) -> Digest:
    """The value of a slot in which no candidate arrives."""
    return digest_of("tclearn/trial/v1", [slot, "absent"])
