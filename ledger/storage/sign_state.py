"""Double-signing protection: a signature is on disk before it is released.

A *guard* is a private file of one node, which records what the node has signed. It keeps the node
from contradicting itself after a crash.

`SignState` guards a node's signatures in a slot. It allows consensus statements that do not
contradict each other (`consensus.proofs.forensics`), and one of each other kind. A repeated request
returns the earlier signature. It is also the node's write-ahead log: statements survive a crash
with their proposal and their justifications. `WitnessState` guards checkpoint cosignatures: a log
may only grow. Each is a file of framed records (`ledger.format.record`), written before a signature
is released and read before the next.

    of a SignState   {floor} | {slot, kind, preimage, signature} | {statement, preimage, signature}
                     | {slot, proposal} | {slot, name, justification}
    of a witness     {origin, size, root}

A damaged guard must not sign, so opening it fails (`ledger.storage.journal`). A guard cannot detect
that its file was deleted or restored from a copy. In that case, at least call
`SignState.forget_before` with the height of the node's ledger before signing. Source:
docs/spec/ledger-format.md.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from types import TracebackType
from typing import Annotated, Any, Self

from tclearn.consensus.proofs.forensics import contradiction
from tclearn.consensus.statements import Statement, kind_of
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.encoding import Value

from ..codes import Code
from ..errors import LedgerError, StoreError, Violation
from ..format.checkpoint import Checkpoint
from ..format.codec import codec
from ..format.scalars import INTEGER, INTEGER_MAX, SIGNATURE, TEXT, integer
from ..format.statement import STATEMENT, check_recordable
from .frames import StoredRecord, read_frames
from .journal import CONTENT_SIZE_MAX, Journal, decode_journal_record
from .stores import MemoryJournal

ENTRY_COUNT_MAX = 10_000
"""The maximum number of statements or logs in a guard; decided slots must be forgotten."""

_PREIMAGE_LABEL = "tclearn/signstate/v1"
_SIGN_FORMAT = "tclearn/signstate/v1"
_WITNESS_FORMAT = "tclearn/witness/v1"


@dataclass(frozen=True, slots=True)
class _Floor:
    """A journal record which says that signatures of the slots below `floor` are forgotten."""

    floor: int


@dataclass(frozen=True, slots=True)
class _Signature:
    """A journal record of a signature that is made once per slot and kind, such as an update's."""

    slot: int
    kind: str
    preimage: Digest
    """Digest of the bytes that were signed."""
    signature: bytes


@dataclass(frozen=True, slots=True)
class _SignedStatement:
    """A statement with its signature."""

    statement: Annotated[Statement, STATEMENT]
    preimage: Digest
    """Digest of the bytes that were signed."""
    signature: bytes


@dataclass(frozen=True, slots=True)
class _Proposed:
    """The proposal that the statements of a slot refer to."""

    slot: int
    proposal: Annotated[bytes, range(1, CONTENT_SIZE_MAX + 1)]
    """The proposal as the signer encoded it; opaque here."""


@dataclass(frozen=True, slots=True)
class _Justification:
    """A journal record of other nodes' statements that justify this node's next statement."""

    slot: int
    name: str
    justification: Annotated[bytes, range(1, CONTENT_SIZE_MAX + 1)]
    """The statements as the signer encoded them; opaque here."""


@dataclass(frozen=True, slots=True)
class _CosignedHead:
    """The checkpoint of a log that was cosigned last."""

    origin: str
    size: int
    root: Digest


_FLOOR = codec(_Floor)
_SIGNATURE = codec(_Signature)
_SIGNED_STATEMENT = codec(_SignedStatement)
_COSIGNED_HEAD = codec(_CosignedHead)
_PROPOSED = codec(_Proposed)
_JUSTIFICATION = codec(_Justification)


class ConflictError(LedgerError):
    """The node was asked to sign something that may contradict an earlier signature."""


class Guard:
    """The base class of journals in which a hospital records an action before it takes effect.

    A guard locks its journal file until it is closed.
    """

    def __init__(self, path: Path | MemoryJournal, kind: str, *, durable: bool) -> None:
        self._journal: Journal | MemoryJournal
        if isinstance(path, MemoryJournal):
            self._journal = path.open()
        else:
            self._journal = Journal(path, kind, durable=durable)

    def close(self) -> None:
        """Release the file and the lock; safe to call again."""
        self._journal.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()


class SignState(Guard):
    """Records what a node signs, and refuses to sign anything contradictory, even after a crash.

    Use as a context manager; only one can be open at a time.

    After any error but `ConflictError` while writing, it is closed: the state on disk is known only
    after opening it again.
    """

    def __init__(self, path: Path | MemoryJournal, *, durable: bool = True) -> None:
        """Open the file and read it; it is made if it does not exist.

        Args:
            path: The file, or a journal in memory. Its lock and, during replacement, its new
                content are next to it.
            durable: Whether each record is flushed to the disk. A simulation that is not killed
                may do without.

        Raises:
            StoreError: Another guard has locked it, it is damaged, or it cannot be written.
        """
        self._signed: dict[tuple[int, str], _Signature] = {}
        self._statements: dict[int, dict[Digest, _SignedStatement]] = {}
        self._proposed: dict[_Proposed, bool] = {}  # and whether the disk has it
        self._justifications: dict[tuple[int, str], _Justification] = {}
        """By slot and name, the newest justification that is on the disk with its statement."""
        self._staged: dict[tuple[int, str], _Justification] = {}
        """Justifications that are not yet on disk; they are written with the next statement."""
        self._floor = 0
        super().__init__(path, _SIGN_FORMAT, durable=durable)
        with self._journal.changing():
            self._journal.replay(self._restore)
            self._staged.clear()  # a torn write has lost their statement
            self._journal.rewrite(self._records())

    @property
    def floor(self) -> int:
        """The least slot in which this node may still sign."""
        return self._floor

    def release(self, slot: int, kind: str, preimage: bytes, sign: Callable[[], bytes]) -> bytes:
        """Sign something that a node signs only once in a slot, or return its stored signature.

        A new signature is stored first. Consensus statements use `release_statement` instead.

        Args:
            slot: The slot in which it is signed.
            kind: What is signed, such as ``update``.
            preimage: The bytes that the signature covers.
            sign: Makes the signature; called only if there is none.

        Raises:
            ConflictError: The node signed something else of this kind in this slot, or has
                forgotten the slot.
            StoreError: The signature could not be written to disk; it is then not released.
            Violation: ``BAD_SCHEMA`` when the slot, the kind or the signature breaks a limit.
        """
        self._journal.check_open()
        key = (INTEGER.read_as("slot", slot), TEXT.read_as("kind", kind))
        name = digest(_PREIMAGE_LABEL, preimage)
        self._check_floor(slot, kind)
        previous = self._signed.get(key)
        if previous is not None:
            if previous.preimage != name:
                raise ConflictError(
                    f"expected the {kind} that was signed in slot {slot} "
                    f"({previous.preimage.hex()}), found another ({name.hex()})"
                )
            return previous.signature
        self._check_room()
        entry = _Signature(
            slot, kind, name, SIGNATURE.read_as(f"the signature of a {kind}", sign())
        )
        with self._journal.changing():
            self._journal.append(_SIGNATURE.write(entry))
            self._signed[key] = entry
        return entry.signature

    def release_statement(
        self, statement: Statement, preimage: bytes, sign: Callable[[], bytes]
    ) -> bytes:
        """Sign a statement and store it before returning, or return its stored signature.

        Args:
            preimage: The bytes that the signature covers.
            sign: Makes the signature; called only if there is none.

        Raises:
            ConflictError: The statement contradicts an earlier statement of the slot, or the node
                has forgotten the slot.
            StoreError: The signature could not be written to disk; it is then not released.
            Violation: ``BAD_SCHEMA`` when the statement or the signature breaks a limit.
        """
        self._journal.check_open()
        check_recordable(statement)
        slot = statement.slot
        kind = kind_of(statement)
        name = digest(_PREIMAGE_LABEL, preimage)
        self._check_floor(slot, kind)
        statements = self._statements.setdefault(slot, {})
        previous = statements.get(name)
        if previous is not None:
            return previous.signature
        for earlier in statements.values():
            why = _find_conflict(earlier.statement, statement)
            if why is not None:
                raise ConflictError(
                    f"expected no {kind} in slot {slot} against what was signed there, found one: "
                    f"{why}"
                )
        self._check_room()
        entry = _SignedStatement(
            statement, name, SIGNATURE.read_as(f"the signature of a {kind}", sign())
        )
        with self._journal.changing():
            missing = [proposed for proposed, written in self._proposed.items() if not written]
            justifications = map(_JUSTIFICATION.write, self._staged.values())
            self._journal.append(
                *map(_PROPOSED.write, missing), *justifications, _SIGNED_STATEMENT.write(entry)
            )
            self._proposed.update(dict.fromkeys(missing, True))
            statements[name] = entry
            if self._staged:
                self._commit_staged()
                # A slot of many views would otherwise fill the file with replaced certificates.
                self._journal.shrink(self._count() + 1, self._records)
        return entry.signature

    def keep_proposal(self, slot: int, proposal: bytes) -> None:
        """Keep the proposal of a slot; it is written to disk with the next new statement.

        A voter must be able to produce the proposal even if all nodes that know it crash.

        Raises:
            ConflictError: The node has forgotten the slot.
            Violation: ``BAD_SCHEMA`` when the slot or the proposal breaks a limit.
        """
        self._check_floor(slot, "proposal")
        self._proposed.setdefault(_PROPOSED.read({"slot": slot, "proposal": proposal}), False)

    def proposals(self, slot: int) -> Sequence[bytes]:
        """The stored proposals of a slot, in order."""
        return [proposed.proposal for proposed in self._proposed if proposed.slot == slot]

    def keep_justification(self, slot: int, name: str, justification: bytes) -> None:
        """Stage the messages that justify a vote; they are written with the next new statement.

        They replace the last justification of the same name.

        Raises:
            ConflictError: The node has forgotten the slot.
            Violation: ``BAD_SCHEMA`` when an argument breaks a limit.
        """
        self._check_floor(slot, "justification")
        record: Value = {"slot": slot, "name": name, "justification": justification}
        self._staged[slot, name] = _JUSTIFICATION.read(record)

    def justifications(self, slot: int) -> Sequence[bytes]:
        """The justifications of a slot that are on the disk."""
        return [kept.justification for kept in self._justifications.values() if kept.slot == slot]

    def forget_justifications(self, last_slot: int) -> None:
        """Drop the justifications up to a slot whose block is recorded."""
        for table in (self._justifications, self._staged):
            for key in [key for key, kept in table.items() if kept.slot <= last_slot]:
                del table[key]

    def _commit_staged(self) -> None:
        self._justifications |= self._staged
        self._staged.clear()

    def said(self, slot: int) -> Sequence[tuple[Statement, bytes]]:
        """This node's statements in a slot, in order, with their signatures."""
        return [
            (signed.statement, signed.signature)
            for signed in self._statements.get(slot, {}).values()
        ]

    def _check_floor(self, slot: int, kind: str) -> None:
        if slot < self._floor:
            raise ConflictError(
                f"expected a slot of at least {self._floor}, found a {kind} of slot {slot}: "
                "what was signed there is forgotten"
            )

    def _check_room(self) -> None:
        _check_room(self._count())

    def _count(self) -> int:
        statement_count = sum(map(len, self._statements.values()))
        return statement_count + len(self._signed) + len(self._proposed) + len(self._justifications)

    def forget_before(self, slot: int) -> None:
        """Never sign again in slots below this one, and drop their signatures.

        Raises:
            StoreError: The change could not be written to disk.
        """
        self._journal.check_open()
        if INTEGER.read_as("slot", slot) <= self._floor:
            return
        with self._journal.changing():
            self._journal.append(_FLOOR.write(_Floor(slot)))
            self._raise_floor(slot)
            self._journal.shrink(self._count() + 1, self._records)

    def compact(self) -> None:
        """Drop the records of forgotten slots from the file, too.

        Raises:
            StoreError: The file could not be written.
        """
        self._journal.check_open()
        with self._journal.changing():
            self._journal.rewrite(self._records())

    def _raise_floor(self, slot: int) -> None:
        self._floor = slot
        self.forget_justifications(slot - 1)
        self._signed = {key: signed for key, signed in self._signed.items() if key[0] >= slot}
        self._statements = {
            statement_slot: statements
            for statement_slot, statements in self._statements.items()
            if statement_slot >= slot
        }
        self._proposed = {
            proposed: written
            for proposed, written in self._proposed.items()
            if proposed.slot >= slot
        }

    def _records(self) -> Iterator[Value]:
        yield _FLOOR.write(_Floor(self._floor))
        yield from map(_SIGNATURE.write, self._signed.values())
        yield from map(_PROPOSED.write, self._proposed)
        yield from map(_JUSTIFICATION.write, self._justifications.values())
        for statements in self._statements.values():
            yield from map(_SIGNED_STATEMENT.write, statements.values())

    def _restore(self, value: Any) -> None:
        """Load a stored record, and check that this class could have written it."""
        keys = value if type(value) is dict else ()
        if "floor" in keys:
            floor = _FLOOR.read(value).floor
            self._check_order(floor)
            self._raise_floor(floor)
        elif "statement" in keys:
            self._restore_statement(_SIGNED_STATEMENT.read(value))
            self._commit_staged()
        elif "justification" in keys:
            kept = _JUSTIFICATION.read(value)
            self._check_order(kept.slot)
            self._staged[kept.slot, kept.name] = kept
        elif "proposal" in keys:
            proposed = _PROPOSED.read(value)
            self._check_order(proposed.slot)
            self._proposed[proposed] = True
        else:
            signed = _SIGNATURE.read(value)
            self._check_order(signed.slot)
            if (signed.slot, signed.kind) in self._signed:
                raise Violation(
                    Code.SIGNED_TWICE, f"one {signed.kind} in slot {signed.slot}", "two"
                )
            self._signed[signed.slot, signed.kind] = signed

    def _check_order(self, slot: int) -> None:
        """Reject a stored record of a slot that an earlier record has declared forgotten."""
        integer(range(self._floor, INTEGER_MAX + 1)).read_as("slot", slot)

    def _restore_statement(self, entry: _SignedStatement) -> None:
        statement = entry.statement
        self._check_order(statement.slot)
        statements = self._statements.setdefault(statement.slot, {})
        for earlier in statements.values():
            why = _find_conflict(earlier.statement, statement)
            if why is not None:
                raise Violation(Code.SIGNED_TWICE, f"no contradicting {kind_of(statement)}", why)
        statements[entry.preimage] = entry


class WitnessState(Guard):
    """A witness's journal of the last checkpoint that it cosigned for each log.

    Like `SignState`, it is closed by any error while writing.
    """

    def __init__(self, path: Path | MemoryJournal, *, durable: bool = True) -> None:
        """Open the file and read it; see `SignState`.

        Raises:
            StoreError: Another guard has locked it, it is damaged, or it cannot be written.
        """
        self._heads: dict[str, _CosignedHead] = {}
        super().__init__(path, _WITNESS_FORMAT, durable=durable)
        with self._journal.changing():
            self._journal.replay(self._restore)
            self._journal.rewrite(self._records())

    def latest(self, origin: str) -> tuple[int, Digest] | None:
        """The size and root last cosigned for a log: the start of a consistency proof."""
        head = self._heads.get(origin)
        return None if head is None else (head.size, head.root)

    def advance(self, origin: str, size: int, root: Digest) -> None:
        """Note a checkpoint before its cosignature is released.

        The caller has checked that it is consistent with `latest`; this refuses checkpoints that no
        proof can justify. The same checkpoint may be repeated.

        Raises:
            ConflictError: The log got smaller, or has another root at the same size.
            StoreError: The entry could not be written to disk; the cosignature must not be
                released.
            Violation: ``BAD_SCHEMA`` when the origin, the size or the root breaks a limit.
        """
        self._journal.check_open()
        record: Value = {"origin": origin, "size": size, "root": root}
        head = _COSIGNED_HEAD.read(record)
        previous = self._heads.get(origin)
        if previous == head:
            return
        if previous is None:
            _check_room(len(self._heads))
        elif size <= previous.size:
            raise ConflictError(
                f"expected more than {previous.size} entries of {origin}, "
                f"or root {previous.root.hex()}; found {size} entries and root {root.hex()}"
            )
        with self._journal.changing():
            self._journal.append(record)
            self._heads[origin] = head
            self._journal.shrink(len(self._heads), self._records)

    def _records(self) -> Iterator[Value]:
        yield from map(_COSIGNED_HEAD.write, self._heads.values())

    def _restore(self, value: Any) -> None:
        head = _COSIGNED_HEAD.read(value)
        previous = self._heads.get(head.origin)
        if previous is not None and head.size <= previous.size:
            expected = f"more than {previous.size} entries of {head.origin}"
            raise Violation(Code.SIGNED_TWICE, expected, str(head.size))
        self._heads[head.origin] = head


def read_cosigned(path: Path) -> Mapping[str, Checkpoint]:
    """By origin, the last checkpoint of each log that a witness cosigned, from its guard.

    The file is unsigned, so it convicts no hospital.

    Raises:
        StoreError: The guard's file cannot be read.
        Violation: It is damaged.
    """
    heads: dict[str, Checkpoint] = {}
    for record in islice(read_frames(path), 1, None):
        if isinstance(record, StoredRecord):
            head = _COSIGNED_HEAD.read(decode_journal_record(record.payload))
            heads[head.origin] = Checkpoint(head.origin, head.size, head.root)
    return heads


def _find_conflict(earlier: Statement, statement: Statement) -> str | None:
    """Say how a statement repeats or contradicts an earlier one; None if it does neither."""
    if earlier == statement:
        return "the same one twice"
    return contradiction(earlier, statement)


def _check_room(count: int) -> None:
    if count >= ENTRY_COUNT_MAX:
        raise StoreError(f"the guard holds {ENTRY_COUNT_MAX} entries: forget slots that are over")
