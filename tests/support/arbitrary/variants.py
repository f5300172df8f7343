"""Derives the variants of a message from the types of its fields, also inside blocks and files."""

import enum
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, fields, is_dataclass, replace
from functools import cache
from typing import get_args, get_origin, get_type_hints

from tclearn.consensus.proofs.certificate import DECIDES, decided_value
from tclearn.consensus.statements import KINDS, Ballot, Proposal
from tclearn.crypto.digest import DIGEST_SIZE, Digest, sha256
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.errors import CryptoError, EncodingError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import tensor_digest
from tclearn.fl.update import update_digest_from_bytes
from tclearn.ledger.errors import LedgerError, Violation
from tclearn.ledger.format.block import decode_block, encode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.notice import Action, MembershipNotice, membership_subject
from tclearn.ledger.format.statement import check_recordable
from tclearn.simulation.coalition.wire.block_builder import accepted_core, proposal_of
from tclearn.simulation.coalition.wire.drafts import Draft
from tclearn.simulation.coalition.wire.messages import StatementMessage, UpdateMessage

_LOCAL = {"size_bytes", "format", "body"}
"""Fields that are not on the wire. The body of a draft's core is its candidate."""
_ITEMS_MAX = 2
"""How many items of a list are mutated; the second is often the liar's own."""
_FILES = {
    "<block>": (lambda payload: decode_block(payload)[0], encode_block),
    "<cbor>": (decode, encode),
}
"""The steps of a path that enter encoded bytes: how to read them, and how to write them."""
UNSENDABLE = (CryptoError, LedgerError, ValueError, TypeError, LookupError, AttributeError)
"""What constructors and codecs raise for a value that no wire could carry."""
_hints = cache(get_type_hints)


@dataclass(frozen=True)
class Change:
    """One change of one field. It can be applied to the same message of another run."""

    path: tuple
    name: str
    change: Callable

    def __str__(self):
        return f"{'.'.join(map(str, self.path))}:{self.name}"

    def apply(self, message, state):
        """Return the changed message with its digests recomputed; may raise `UNSENDABLE`."""
        renamed = {}
        message = _apply(message, self.path, self.change, renamed)
        return derive(swap(message, renamed), self.path, state)


# Values


def list_parts(value, hint=None):
    """The key, value and type of each field or item."""
    if is_dataclass(value):
        names = [field.name for field in fields(value) if field.init and field.name not in _LOCAL]
        return [(name, getattr(value, name), _hints(type(value))[name]) for name in names]
    if isinstance(value, Mapping):
        return [(key, item, None) for key, item in value.items()]
    if not isinstance(value, tuple | list):
        return []
    kinds = get_args(hint) if get_origin(hint) is tuple else (None, ...)
    return [(at, item, kinds[0 if ... in kinds else at]) for at, item in enumerate(value)]


def walk(value, hint=None, depth=9):
    """Yield the parts of a value down to some depth."""
    for key, item, kind in list_parts(value, hint) if depth else ():
        yield key, item, kind
        yield from walk(item, kind, depth - 1)


def _put(value, key, item):
    if is_dataclass(value):
        return replace(value, **{key: item})
    if isinstance(value, Mapping):
        return {**value, key: item}
    return type(value)([*value[:key], item, *value[key + 1 :]])


def swap(value, table):
    """Replace, at any depth, the byte strings and the named fields that are keys of a table."""
    if not table:
        return value
    if isinstance(value, bytes):
        for old, new in table.items():
            if isinstance(old, bytes) and len(old) >= DIGEST_SIZE and old in value:
                value = value.replace(old, new)
        return value
    for key, item, _ in list_parts(value):
        new = table[key] if key in table else swap(item, table)
        if new is not item:
            value = _put(value, key, new)
    return value


def _apply(value, path, change, renamed):
    """Change the part at a path, and note the new name of every file around it."""
    if not path:
        changed = change(value)
    elif path[0] in _FILES:
        read, write = _FILES[path[0]]
        changed = write(_apply(read(value), path[1:], change, renamed))
    else:
        item = getattr(value, path[0]) if is_dataclass(value) else value[path[0]]
        changed = _put(value, path[0], _apply(item, path[1:], change, renamed))
    if isinstance(value, bytes) and isinstance(changed, bytes):
        renamed[sha256(value)] = sha256(changed)
    return changed


# Changes


def collect_values(messages):
    """The values that each field has had in some messages, the newest last."""
    values = defaultdict(list)
    for message in messages:
        for key, item, hint in walk(message):
            values[key, hint].append(item)
    return values


def list_changes(value, seen, hint=None, path=()):
    """Yield the changes of every part of a value; `seen` is from `collect_values`."""
    if isinstance(value, bytes):
        for step, (read, _) in _FILES.items() if len(value) > 2 * DIGEST_SIZE else ():
            with suppress(EncodingError, Violation):
                yield from list_changes(read(value), seen, None, (*path, step))
                return
    parts = list_parts(value, hint)
    is_list = isinstance(value, list) or ... in get_args(hint)
    for key, item, kind in parts[:_ITEMS_MAX] if is_list else parts:
        others = seen.get((key, kind), ())
        if kind is None:  # the items of a map have no declared type
            others = [other for other in others if type(other) is type(item)]
        operators = {**_list_operators(item, kind), **_borrow(item, others)}
        for name, change in operators.items():
            if change(item) != item:
                yield Change((*path, key), name, change)
        yield from list_changes(item, seen, kind, (*path, key))


def _constants(**values):
    return {name: lambda _, value=value: value for name, value in values.items()}


def _list_operators(value, hint):
    """By name, the small changes of a value that keep its declared type."""
    kinds = (hint, *get_args(hint))
    operators = _constants(none=None) if type(None) in kinds else {}
    if isinstance(value, bool):
        operators["not"] = lambda flag: not flag
    elif isinstance(value, enum.Enum):
        operators |= _constants(**{member.value: member for member in type(value)})
    elif isinstance(value, int):
        operators |= {"+1": lambda number: number + 1, "-1": lambda number: abs(number - 1)}
        operators |= _constants(zero=0, largest=2**63 - 1)
    elif isinstance(value, str) and (NodeId in kinds or value.startswith("hospital-")):
        operators |= _constants(**{f"h{number}": f"hospital-{number}" for number in (1, 2, 3, 9)})
    elif isinstance(value, str):
        operators |= _constants(empty="")
    elif isinstance(value, bytes):
        operators["flip"] = lambda data: data[:-1] + bytes([data[-1] ^ 1 if data else 1])
        operators["zeros"] = lambda data: bytes(len(data))
        operators["ones"] = lambda data: b"\xff" * len(data)
        if Digest not in kinds:
            operators |= {"empty": lambda _: b"", "twice": lambda data: 2 * data}
    elif isinstance(value, Mapping):
        operators |= {"empty": lambda _: {}, "drop": lambda items: dict([*items.items()][1:])}
    elif isinstance(value, list) or ... in kinds:
        operators |= {
            "empty": lambda items: items[:0],
            "drop": lambda items: items[1:],
            "cut": lambda items: items[:-1],
            "twice": lambda items: items + items[-1:],
            "reverse": lambda items: items[::-1],
        }
    elif value is None and {int, Digest}.intersection(kinds):
        operators |= _constants(set=1 if int in kinds else bytes(DIGEST_SIZE))
    elif type(value) in KINDS and decided_value(value) is not None:
        operators |= {
            f"as-{name}": lambda vote, kind=kind: _restate(vote, kind)
            for kind, name in KINDS.items()
        }
    return operators


def _restate(vote, kind):
    """A vote as a statement of another kind, also of another protocol, on the same value."""
    value = decided_value(vote)
    by_type = {Digest: value, int: 1, bool: True, str: DECIDES, Ballot: Ballot(1, value)}
    by_name = {"slot": vote.slot, "quorum_set": getattr(vote, "quorum_set", value)}
    filled = {
        name: by_name.get(name, by_type.get(hint, () if get_origin(hint) is tuple else None))
        for name, hint in _hints(kind).items()
    }
    return kind(**filled)


def _borrow(value, others):
    """Changes to the newest value of each class that the same field has had elsewhere."""
    if isinstance(value, int | enum.Enum):
        return {}
    counts, borrowed = Counter(), {}
    for other in reversed(others):
        kind = type(other.candidate if isinstance(other, Draft) else other)
        count_max = 2 if isinstance(other, bytes | tuple) else 1
        if other and other != value and counts[kind] < count_max:
            counts[kind] += 1
            borrowed[f"seen-{kind.__name__}-{counts[kind]}"] = other
    return _constants(**borrowed)


# What a sender derives. Only this part knows single types of message.


def move(message, then, now):
    """A message that was sent after the chain `then`, as it would be after the chain `now`."""
    table = {"slot": now.height + 1, "turn": now.height + 2, then.model.tensors: now.model.tensors}
    return derive(swap(message, table), ("draft",), now)


def derive(message, path, state):
    """Compute again the digests that depend on the part at a path; raises `UNSENDABLE`."""
    if {"member", "quorum_sets"}.intersection(path):
        for _, part, _ in walk(message):
            if isinstance(part, MembershipNotice) and part.action is not Action.WITHDRAW:
                subject = membership_subject(part.member, part.quorum_sets)
                # Only a request's author can sign another subject.
                if part.node == getattr(message, "seal", getattr(message, "signed", part)).node:
                    message = swap(message, {"subject": subject})
    if isinstance(message, UpdateMessage) and message.delta and path != ("entry", "update"):
        entry = message.entry
        name = update_digest_from_bytes(entry.author, entry.sample_count, message.delta)
        message = replace(message, entry=replace(entry, update=name))
    if isinstance(message, StatementMessage):
        if message.draft is not None and path[0] == "draft":
            message = _derive_proposal(message, path, state)
        check_recordable(message.signed.statement)
    for _, part, _ in walk(message):
        if isinstance(part, Draft) and not part.reads_back:
            raise ValueError("the draft has no encoding")
    assert message.size_bytes
    return message


def _derive_proposal(message, path, state):
    draft = message.draft
    candidate = draft.candidate
    if path[:2] == ("draft", "file") and isinstance(candidate, ModelCandidate):
        with suppress(CryptoError):
            model = ModelFile(sha256(draft.file), tensor_digest(draft.file), len(draft.file))
            candidate = replace(candidate, model=model)
    core = replace(draft.core, body=candidate)
    if path in (("draft",), ("draft", "candidate")):
        core = accepted_core(state, candidate, state.time_us, message.author)
    draft = replace(draft, core=core, candidate=candidate)
    signed = message.signed
    if isinstance(signed.statement, Proposal):
        statement = replace(proposal_of(draft), slot=signed.statement.slot)
        signed = replace(signed, statement=statement)
    return replace(message, signed=signed, draft=draft)


def describe_kind(message):
    """The class of a message, the classes in its unions, and which of its lists are filled."""
    words = [type(message).__name__]
    for key, part, _ in walk(message, depth=2):
        if key in ("statement", "candidate", "notice") and is_dataclass(part):
            words.append(type(part).__name__)
        elif key == "action":
            words.append(part.value)
        elif isinstance(key, str) and part and (isinstance(part, tuple) or key == "vectors"):
            words.append(key)
    return "/".join(words)
