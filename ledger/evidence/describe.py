"""Describes evidence in words."""

from tclearn.consensus.statements import (
    NO_CANDIDATE,
    Proposal,
    Statement,
    Verdict,
    Vote,
    kind_of,
    statement_body,
)
from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import Value

from ..format.verdict_scores import format_scores

DIGEST_CHARACTERS = 16
"""Characters of a digest that an explanation shows."""


def describe(statement: Statement) -> str:
    """A statement in words; the signer's text is quoted, because it may contain anything."""
    match statement:
        case Proposal():
            return (
                f"candidate {short(statement.candidate)}, {short(statement.accepted)} if "
                f"accepted, {short(statement.rejected)} if rejected"
            )
        case Verdict():
            judgement = "accept" if statement.accept else "reject"
            scores = format_scores(statement.scores)
            subject = short(statement.candidate)
            if statement.candidate == NO_CANDIDATE:
                subject = "without a candidate"
            return f"{judgement} {subject} (reason {statement.reason!r}{scores})"
        case Vote():
            return f"for {short(statement.value)}"
        case _:
            return f"{kind_of(statement)} {_format_value(statement_body(statement)[1:])}"


def _format_value(value: Value) -> str:
    """Format numbers in full, digests abbreviated, and lists in brackets."""
    match value:
        case bytes():
            return short(Digest(value))
        case list():
            return f"[{', '.join(map(_format_value, value))}]"
        case _:
            return repr(value)


def short(value: Digest) -> str:
    """The beginning of a digest."""
    return value.hex()[:DIGEST_CHARACTERS]
