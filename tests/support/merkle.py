"""Consistency proofs as RFC 9162 defines them: the reference for `tclearn.crypto.merkle_log`."""

from collections.abc import Sequence

from tclearn.crypto.digest import Digest
from tclearn.crypto.merkle import _check_prefix, _split, merkle_root


def consistency_proof(leaf_hashes: Sequence[Digest], size1: int) -> tuple[Digest, ...]:
    """Return the hashes that show that the first ``size1`` leaves are a prefix of these leaves.

    PROOF of section 2.1.4.1; empty if the two trees are the same.

    Raises:
        MerkleError: The prefix is empty or longer than the whole.
    """
    _check_prefix(size1, len(leaf_hashes))
    return _subproof(leaf_hashes, size1, root_known=True)


def _subproof(leaf_hashes: Sequence[Digest], m: int, *, root_known: bool) -> tuple[Digest, ...]:
    """SUBPROOF(m, D_n, b); ``root_known`` is b: the verifier has the root of the first m leaves."""
    n = len(leaf_hashes)
    if m == n:
        return () if root_known else (merkle_root(leaf_hashes),)
    k = _split(n)
    left, right = leaf_hashes[:k], leaf_hashes[k:]
    if m <= k:
        return (*_subproof(left, m, root_known=root_known), merkle_root(right))
    return (*_subproof(right, m - k, root_known=False), merkle_root(left))
