"""Verifies the signatures of a replica's seals in the background, while reading continues."""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

from tclearn.crypto.digest import Digest

from ..errors import Violation
from ..format.block import Block
from ..seal_verification import SealContext, check_genesis, check_restart, check_seal
from ..signatures import Outcome, SignatureCheck, SignatureVerifier
from ..state import ChainState

_Flaw = Violation | tuple[SignatureCheck, Outcome]
"""A broken rule, or a signature that is being verified."""


@dataclass(frozen=True, slots=True)
class RecordPlace:
    """Where a record is stored."""

    height: int
    offset: int
    """The record's byte offset in the file."""
    file: str
    """The file, as findings name it."""


class PendingSeals:
    """A queue of seals, so that their violations are reported in the order of heights."""

    def __init__(self, verifier: SignatureVerifier) -> None:
        self._verifier = verifier
        self._seals: deque[tuple[RecordPlace, list[_Flaw]]] = deque()
        """The seals that were not reported yet, the oldest first."""
        self._check_count = 0
        """Always the total length of the lists in `_seals`."""

    def add(
        self,
        place: RecordPlace,
        block: Block,
        value: Digest,
        context: SealContext,
        before: ChainState | None,
    ) -> None:
        """Start to verify a block's seal.

        `value` is the block's core hash, and `before` is the chain state before the block.
        """
        flaws = _seal_flaws(block, value, context, before, self._verifier)
        self._seals.append((place, flaws))
        self._check_count += len(flaws)

    def settle(self, keep: int) -> Iterator[tuple[RecordPlace, Violation]]:
        """Await the oldest seals and yield their violations, until at most `keep` checks remain."""
        while self._check_count > keep:
            place, flaws = self._seals.popleft()
            self._check_count -= len(flaws)
            for flaw in flaws:
                if isinstance(flaw, Violation):
                    yield place, flaw
                    continue
                check, wait_for_outcome = flaw
                failure = wait_for_outcome()
                if failure is not None:
                    yield place, check.violation(failure)


def _seal_flaws(
    block: Block,
    value: Digest,
    context: SealContext,
    before: ChainState | None,
    verifier: SignatureVerifier,
) -> list[_Flaw]:
    """The violations of a seal, and the signatures that are being verified for it."""
    if before is None:
        checks = [*check_genesis(block, context.genesis)]
    else:
        checks = [*check_restart(block, before), *check_seal(block, value, context, before.leader)]
    return [
        check if isinstance(check, Violation) else (check, verifier.submit(check))
        for check in checks
    ]
