"""The stored form of signed statements, in evidence and in a node's signing state.

    statement     {kind, slot, ...}       the fields of its kind in `consensus.statements`
    signed        {node, statement, signature}

`consensus.statements.signing_fields` defines what a signature covers.
"""

from typing import Annotated

from tclearn.consensus.statements import KINDS, REASON_SOUND, Statement, Verdict, ViewChange
from tclearn.crypto.identity_cache import SEAL_ENTRIES_MAX, cache_by_identity
from tclearn.crypto.keys.envelope import Signed

from ..codes import Code
from ..errors import Violation
from .codec import check_reads_back, codec, union, with_check
from .scalars import Codec
from .seal import VerdictSeal


def _check_view_change(statement: Statement) -> None:
    """Reject a view change that has only one of a prepared view and a prepared value.

    It is signed as if it had neither, so one signature would fit two different statements.
    """
    if isinstance(statement, ViewChange) and (
        (statement.prepared_view is None) is not (statement.prepared_value is None)
    ):
        raise Violation(Code.BAD_SCHEMA, "a prepared view and its value together", "one of them")


_KINDS: Codec[Statement] = union({kind: cls for cls, kind in KINDS.items()}, "a statement")
STATEMENT = with_check(_KINDS, _check_view_change)
SIGNED: Codec[Signed[Statement]] = codec(Signed[Annotated[Statement, STATEMENT]])


@cache_by_identity(SEAL_ENTRIES_MAX)  # the signer checks it, and then the receivers
def check_recordable(statement: Statement) -> None:
    """Check that a statement fits a ledger's limits, before it is counted and recorded.

    A statement that cannot be read back would invalidate the replica that records it.

    Raises:
        Violation: ``BAD_SCHEMA``.
    """
    check_reads_back(STATEMENT, statement)


def check_reason(verdict: Verdict | VerdictSeal) -> None:
    """Check that the reason of a verdict matches its outcome.

    Raises:
        Violation: ``BAD_VERDICT``.
    """
    if verdict.accept is not (verdict.reason == REASON_SOUND):
        expected = f"{REASON_SOUND!r} as the reason to accept, and another one to reject"
        judgement = "accept" if verdict.accept else "reject"
        raise Violation(Code.BAD_VERDICT, expected, f"{judgement} for {verdict.reason!r}")
