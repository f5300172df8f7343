"""Finds a seal (a block's signatures) that was altered in one of two otherwise equal replicas.

Seals may differ without any change: each hospital keeps the verdicts and votes that had reached it,
and signatures are randomised. But a hospital signs only one verdict for a block, and a replica's
own seal never changes.
"""

from collections.abc import Iterator
from dataclasses import dataclass, fields
from itertools import islice
from pathlib import Path

from tclearn.formatting.humanize import percent, printable
from tclearn.ledger.audit.owners import identify_replica
from tclearn.ledger.codes import Code
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.ledger.format.verdict_scores import THRESHOLDS
from tclearn.ledger.seal_verification import build_seal_context, check_seal
from tclearn.ledger.signatures import SignatureCheck, find_signature_error
from tclearn.simulation.runs.stored.walk import ChainStep, walk

from .divergence import Divergence


@dataclass(frozen=True, slots=True)
class SealChange:
    """A difference between two replicas' seals of one block that message timing cannot explain."""

    height: int
    field: Divergence
    words: str
    """A description of the difference."""


def find_seal_change(first: Path, second: Path, height_max: int) -> SealChange | None:
    """Compare the seals of two replicas, whose blocks are the same up to a height."""
    has_same_owner = identify_replica(first) == identify_replica(second)
    for step, other in islice(zip(walk(first), walk(second), strict=False), height_max + 1):
        if not isinstance(step, ChainStep) or not isinstance(other, ChainStep):
            return None
        is_same_record = has_same_owner and _execution_id(step) == _execution_id(other)
        if change := next(_compare_seals(step, other, is_same_record=is_same_record), None):
            return change
    return None


def _execution_id(step: ChainStep) -> object:
    """Return what distinguishes two executions of a scenario, even after one was resumed."""
    return step.after.launch_id, step.block.seal.nonce


def _compare_seals(
    one: ChainStep, other: ChainStep, *, is_same_record: bool
) -> Iterator[SealChange]:
    """Yield the differences between two seals of a block, starting with those in verdicts.

    `is_same_record` says that both are copies of one hospital's record, so all bytes must be equal.
    """
    height = one.after.height
    ours, theirs = (
        {verdict.node: verdict for verdict in step.block.seal.verdicts} for step in (one, other)
    )
    for node in ours | theirs:
        if not is_same_record and (node not in ours or node not in theirs):
            continue
        pair = ours.get(node), theirs.get(node)
        if _content(pair[0]) != _content(pair[1]):
            field = Divergence(f"seal.verdicts.{node}", *_describe_verdicts(*pair))
            words = (
                f"the verdict of {node} is {field.first} in the first, {field.second} in the second"
            )
            forged = [
                side for side, step in (("first", one), ("second", other)) if _is_forged(step, node)
            ]
            if forged:
                words += f"; {node} has not signed the {' or the '.join(forged)}"
            yield SealChange(height, field, words)
    for name in (part.name for part in fields(one.block.seal)) if is_same_record else ():
        if getattr(one.block.seal, name) != getattr(other.block.seal, name):
            field = Divergence(f"seal.{name}", "one value", "another")
            yield SealChange(height, field, f"the signatures in {field.field} were changed")


def _content(verdict: VerdictSeal | None) -> object:
    if verdict is None:
        return None
    return verdict.candidate, verdict.accept, verdict.reason, verdict.scores


def _describe_verdicts(first: VerdictSeal | None, second: VerdictSeal | None) -> tuple[str, str]:
    """Two verdicts in words, with exact scores if rounded ones would look alike."""
    rounded = _describe(first, is_exact=False), _describe(second, is_exact=False)
    if rounded[0] != rounded[1]:
        return rounded
    return _describe(first, is_exact=True), _describe(second, is_exact=True)


def _describe(verdict: VerdictSeal | None, *, is_exact: bool) -> str:
    if verdict is None:
        return "missing"
    details = [verdict.reason] if is_exact or not verdict.accept else []
    for name, score in verdict.scores:
        is_share = name in (*THRESHOLDS, *THRESHOLDS.values()) and not is_exact
        details.append(f"{name} {percent(score) if is_share else score}")
    if is_exact:
        details.append(f"on {verdict.candidate.hex()}")
    judgement = "accept" if verdict.accept else "reject"
    return printable(f"{judgement} ({', '.join(details)})" if details else judgement)


def _is_forged(step: ChainStep, node: str) -> bool:
    """Whether a seal has a verdict in a hospital's name whose signature does not verify."""
    if step.before is None:
        return False
    context = build_seal_context(step.before, None)
    return any(
        find_signature_error(check) is not None
        for check in check_seal(step.block, step.core_hash, context, step.before.leader)
        if isinstance(check, SignatureCheck)
        and check.code == Code.BAD_VERDICT_SIGNATURE
        and check.node == node
    )
