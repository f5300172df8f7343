"""Known roots of a replica's log, from its checkpoints, an anchor or an earlier audit.

A hash chain shows that the records fit together. Only a known root, or *pin*, shows that they are
unchanged.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from tclearn.crypto.digest import Digest
from tclearn.crypto.merkle import EMPTY_ROOT, MerkleTree

from ..codes import Code
from ..errors import Violation


@dataclass(frozen=True, slots=True)
class KnownRoot:
    """A Merkle root of a replica's log that was recorded earlier; also called a *pin*."""

    size: int
    """The number of records that the root covers."""
    root: Digest
    """The RFC 9162 root over the exact bytes of the first `size` records."""
    source: str
    """The file that recorded the root, relative to the run if it is inside the run."""
    level: str = "LA"
    """The audit level that checks the root: L1 for the replica's own checkpoints."""
    chain_head: Digest | None = None
    """The core hash of the last covered record, if the source states it."""
    content: Digest | None = None
    """The content digest (`ledger.audit.continuations`), if the source states it."""

    def describe_rewrite(self, root: Digest) -> Violation:
        """The violation of a log that has another root at this size."""
        expected = f"root {self.root.hex()} at {self.size} blocks, kept in {self.source}"
        return Violation(Code.REWRITTEN, expected, root.hex())

    def describe_rollback(self, size: int) -> Violation:
        """The violation of a log that ends at a smaller size."""
        expected = f"at least {self.size} blocks, as kept in {self.source}"
        return Violation(Code.ROLLED_BACK, expected, f"{size} records")


class KnownRoots:
    """Compares a growing log with its known roots."""

    def __init__(self, pins: Iterable[KnownRoot]) -> None:
        self._pending = sorted(pins, key=lambda pin: pin.size, reverse=True)
        """The roots that were not compared yet; the next one is last."""
        self.matched_size = 0
        """The log's size at the last known root that matched, before the first one that did not."""
        self._has_differed = False
        """Whether any root has differed. From then on, `matched_size` stays as it is."""

    def compare(self, tree: MerkleTree) -> list[tuple[KnownRoot, Violation]]:
        """Consume the known roots that the log has reached, and return those that differ from it.

        Call this after every record, because only the tree's current root is computed.
        """
        wrong: list[tuple[KnownRoot, Violation]] = []
        root: Digest | None = None
        while self._pending and self._pending[-1].size <= tree.size:
            pin = self._pending.pop()
            if root is None:
                root = tree.root()
            # A root of size 0 is only reached after the first record.
            actual = root if pin.size else EMPTY_ROOT
            if pin.root != actual:
                wrong.append((pin, pin.describe_rewrite(actual)))
        self._has_differed |= bool(wrong)
        if root is not None and not self._has_differed:
            self.matched_size = tree.size
        return wrong

    def missing(self, size: int) -> list[tuple[KnownRoot, Violation]]:
        """A violation for each known root that the log, which ends at `size`, has not reached."""
        return [(pin, pin.describe_rollback(size)) for pin in reversed(self._pending)]
