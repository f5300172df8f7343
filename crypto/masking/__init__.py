"""Secure aggregation: every member masks its vector, and only the sum is recovered.

    seeds        one root for each pair, one seed for each slot, committed to beforehand
    masks        masked vectors, and the sum behind them
    shares       Shamir sharing of seeds, to recover those of a member that drops out
    packets      shares in transit, encrypted and committed to
    functional   a random linear checksum that tests whether a masked vector is the proven one
    dispute      finds who is to blame if a sum cannot be unmasked

An *author* is a member whose vector is in the sum, and its *own seed* generates its self mask.

This package knows no network or ledger. The caller decides which seeds are revealed, and must never
reveal a member's own seed together with all its pairwise seeds.

Source: Bonawitz et al., Practical secure aggregation (CCS 2017); docs/spec/secure-aggregation.md.
"""

from ..errors import MaskingError
from .dispute import (
    Blame,
    Claims,
    RevealedValues,
    blame,
    claim_needed,
    compute_claims,
    draw_pairs,
    is_proven,
    pair_claim,
)
from .field import Words, add_words, nearest, read_words, word_bytes
from .functional import VALUE_COUNT, Functional, Values, functional
from .masks import (
    Mask,
    PairName,
    apply_mask,
    derive_mask,
    pair_of,
    payload_count,
    remove_mask,
    response_count,
)
from .packets import (
    Dealing,
    check_packet,
    deal,
    decrypt_packet,
    encrypt_packet,
    share_digest,
    shares_in,
)
from .seeds import SeedOpening, check_seed, derive_secret, open_seed, seed_commitment, slot_seeds
from .shares import SHARE_SIZE, reconstruct_secret

__all__ = [
    "SHARE_SIZE",
    "VALUE_COUNT",
    "Blame",
    "Claims",
    "Dealing",
    "Functional",
    "Mask",
    "MaskingError",
    "PairName",
    "RevealedValues",
    "SeedOpening",
    "Values",
    "Words",
    "add_words",
    "apply_mask",
    "blame",
    "check_packet",
    "check_seed",
    "claim_needed",
    "compute_claims",
    "deal",
    "decrypt_packet",
    "derive_mask",
    "derive_secret",
    "draw_pairs",
    "encrypt_packet",
    "functional",
    "is_proven",
    "nearest",
    "open_seed",
    "pair_claim",
    "pair_of",
    "payload_count",
    "read_words",
    "reconstruct_secret",
    "remove_mask",
    "response_count",
    "seed_commitment",
    "share_digest",
    "shares_in",
    "slot_seeds",
    "word_bytes",
]
