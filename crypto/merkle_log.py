"""A Merkle log that keeps its inner nodes, for an owner that signs and proves as it grows.

`crypto.merkle` hashes all leaves for each root and inclusion proof. This gives the same results in
O(log size) hashes, and takes twice the memory of the leaves.
"""

from .digest import Digest
from .errors import MerkleError
from .merkle import EMPTY_ROOT, node_hash


class MerkleLog:
    """The leaf hashes of a log, and the roots of its complete subtrees."""

    def __init__(self) -> None:
        self._levels: list[list[Digest]] = [[]]  # level k has the subtrees of 2**k leaves

    @property
    def size(self) -> int:
        """The number of leaves."""
        return len(self._levels[0])

    def append(self, leaf: Digest) -> None:
        """Append a leaf hash."""
        node = leaf
        for level in self._levels:
            level.append(node)
            if len(level) % 2:
                return
            node = node_hash(level[-2], node)
        self._levels.append([node])

    def root(self) -> Digest:
        """The root over all leaves."""
        if not self.size:
            return EMPTY_ROOT
        return self._root(0, self.size)

    def consistency_proof(self, size1: int, size2: int) -> tuple[Digest, ...]:
        """The proof that the first `size2` leaves begin with the first `size1`.

        Raises:
            MerkleError: The sizes are not ordered, or the log is shorter.
        """
        if not 0 < size1 <= size2 <= self.size:
            raise MerkleError(f"expected 0 < {size1} <= {size2} <= {self.size} leaves")
        # Descend from the root to the subtree that ends at `size1` (RFC 9162, section 2.1.4.1).
        start = 0
        end = size2
        siblings = []
        while end != size1:
            middle = start + (1 << ((end - start - 1).bit_length() - 1))
            if size1 <= middle:
                siblings.append(self._root(middle, end))
                end = middle
            else:
                siblings.append(self._root(start, middle))
                start = middle
        if start:  # otherwise the verifier has this root already
            siblings.append(self._root(start, end))
        return tuple(reversed(siblings))

    def _root(self, start: int, end: int) -> Digest:
        """The root of a subtree: its largest complete part, joined with the rest."""
        level = (end - start).bit_length() - 1
        left = self._levels[level][start >> level]
        middle = start + (1 << level)
        if middle == end:
            return left
        return node_hash(left, self._root(middle, end))
