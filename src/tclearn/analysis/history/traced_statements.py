"""Reads a statement back from its line in a trace; `engine.trace.statement_fields` wrote it."""

import re
from collections.abc import Mapping
from typing import Any, Final

from tclearn.consensus.statements import (
    BODY_FIELDS,
    KINDS,
    Ballot,
    Message,
    Proposal,
    Statement,
    Verdict,
    ViewChange,
    Vote,
)
from tclearn.crypto.digest import Digest
from tclearn.simulation.engine.trace import DIGEST_CHARACTERS

_CLASSES: Final[Mapping[str, Any]] = {kind: cls for cls, kind in KINDS.items()}
_BALLOTS: Final = frozenset({"ballot", "prepared", "prepared_prime", "commit"})
_WORD: Final = re.compile(r"[\[\]]|[^\s\[\]]+")
_DIGEST: Final = re.compile(f"[0-9a-f]{{{DIGEST_CHARACTERS}}}")
_UNKNOWN: Final = Digest(b"")
"""A placeholder for a digest that the trace does not record."""


def read_digest(digits: str) -> Digest:
    """Parse the shortened hexadecimal digest of a trace line."""
    return Digest(bytes.fromhex(digits))


def read_statement(line: Mapping[str, Any]) -> Statement | None:
    """The statement that a line records, with shortened digests; None if it records none.

    Raises:
        IndexError, KeyError, TypeError, ValueError: The line is malformed.
    """
    kind, slot = line["event"], line.get("slot", 0)
    if "says" in line:
        return _build(kind, slot, _parse(line["says"]))
    if kind == "proposal":
        return Proposal(slot, read_digest(line["candidate"]), _UNKNOWN, _UNKNOWN)
    if kind == "verdict":
        return Verdict(slot, _UNKNOWN, bool(line["accept"]), str(line["reason"]), ())
    return Vote(slot, read_digest(line["value"])) if kind == "vote" else None


def _build(kind: str, slot: int, body: tuple[Any, ...]) -> Statement:
    if body[0] == kind:  # only a message of a custom protocol names its phase
        *_, number, value, more = body
        return Message(slot, kind, number, value or None, more)
    if (cls := _CLASSES[kind]) is ViewChange:
        return ViewChange(slot, body[0], *(body[1] or (None, None)))
    fields: dict[str, Any] = {
        name: (Ballot(*each) if each else None) if name in _BALLOTS else each
        for name, each in zip(BODY_FIELDS[cls], body, strict=True)
    }
    if "changes" in fields:
        fields["changes"] = tuple(map(str, fields["changes"]))
    claim = {"quorum_set": _UNKNOWN} if "quorum_set" in cls.__dataclass_fields__ else {}
    statement: Statement = cls(slot=slot, **claim, **fields)
    return statement


def _parse(text: str) -> tuple[Any, ...]:
    """Parse a trace's bracketed text into nested tuples of digests, integers and words.

    Unmatched brackets are tolerated, because a custom protocol's words may contain them.
    """
    stack: list[list[Any]] = [[]]
    for word in _WORD.findall(text[1:-1]):
        if word == "[":
            stack.append([])
        elif word == "]" and len(stack) > 1:
            _close(stack)
        elif _DIGEST.fullmatch(word):
            stack[-1].append(read_digest(word))
        else:
            stack[-1].append(int(word) if re.fullmatch(r"-?[0-9]{1,20}", word) else word)
    while len(stack) > 1:
        _close(stack)
    return tuple(stack[0])


def _close(stack: list[list[Any]]) -> None:
    closed = tuple(stack.pop())
    stack[-1].append(closed)
