"""Editions of the proof: the steps are the same; equations, hashes and the width of masks differ.

An *edition* is a numbered set of the constants that define the proof.

New proofs use the latest edition. Older editions can be verified, because ledgers are kept for
years. Source: docs/spec/norm-proof.md, protocol.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final


@dataclass(frozen=True, slots=True)
class Edition:
    """The constants of one edition of the proofs."""

    domain: bytes
    """The prefix of everything that is hashed."""
    matrices_seed: bytes
    """The seed of the public matrices."""
    hashed_max: int
    """The longest stream that comes from SHAKE-256, in bytes. Longer ones come from AES-256."""
    gamma_1: int
    """The deviation of the mask in z, as a multiple of the largest norm that it has to hide."""
    gamma_3_range: range
    """The values from which `Params.gamma_3` chooses the width of the masks in z_3."""
    gamma_s: int
    """The deviation of the mask in z_s, as a multiple of the largest norm that it has to hide."""
    commitment_magic: bytes
    """The first bytes of a commitment."""
    proof_magic: bytes
    """The first bytes of a proof."""
    bounds_randomness: bool
    """Whether an equation bounds the randomness of the commitment, as `check_sum` demands."""
    splits_margins: bool
    """Whether the margin of an inequality is written as two digits, which keeps its slack short."""


LATEST: Final = Edition(
    domain=b"PQ-L2-ZK/v2/",
    matrices_seed=b"tclearn/norm-proof/v2",
    hashed_max=4096,
    gamma_1=24,
    gamma_3_range=range(17, 33),
    gamma_s=48,
    commitment_magic=b"PQC\x02",
    proof_magic=b"PQL\x04",
    bounds_randomness=True,
    splits_margins=True,
)
EDITIONS: Final[Mapping[int, Edition]] = {
    1: Edition(
        domain=b"PQ-L2-ZK/v1/",
        matrices_seed=b"tclearn/norm-proof/v1",
        hashed_max=2**63,
        gamma_1=12,
        gamma_3_range=range(17, 18),
        gamma_s=24,
        commitment_magic=b"PQC\x01",
        proof_magic=b"PQL\x02",
        bounds_randomness=False,
        splits_margins=False,
    ),
    2: replace(LATEST, proof_magic=b"PQL\x03", bounds_randomness=False, splits_margins=False),
    3: LATEST,
}
"""The editions, by their numbers in ledgers.

The second and third share hashes and matrices; `Params.tag` keeps their transcripts apart.
"""
