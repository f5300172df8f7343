"""Secure aggregation: every member masks its vector, and only the sum is recovered.

    seeds        one root for each pair, one seed for each slot, committed to beforehand
    masks        masked vectors, and the sum behind them
    shares       secrets of a member that falls silent
    packets      shares in transit, encrypted and committed to
    functional   four numbers that tell whether a masked vector is what was proven
    dispute      who is to blame if a sum does not open

This package knows no network or ledger. The caller decides which seeds are revealed, and must never
reveal a member's own seed together with its pairwise seeds.

Source: Bonawitz et al., Practical secure aggregation (CCS 2017); docs/secure-aggregation.md.
"""

from ..errors import MaskingError
from .dispute import (
    Blame,
    Claims,
    Shown,
    blame,
    claim_needed,
    claims_of,
    drawn_pairs,
    is_proven,
    pair_claim,
)
from .field import Words, added, nearest, read_words, word_bytes
from .functional import VALUE_COUNT, Functional, Values, functional
from .masks import (
    Mask,
    PairName,
    mask_of,
    masked,
    pair_of,
    payload_count,
    response_count,
    unmasked,
)
from .packets import (
    Dealing,
    check_packet,
    deal,
    open_packet,
    seal_packet,
    share_digest,
    shares_in,
)
from .seeds import SeedOpening, check_seed, derived, open_seed, seed_commitment, slot_seeds
from .shares import SHARE_SIZE, rebuilt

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
    "SeedOpening",
    "Shown",
    "Values",
    "Words",
    "added",
    "blame",
    "check_packet",
    "check_seed",
    "claim_needed",
    "claims_of",
    "deal",
    "derived",
    "drawn_pairs",
    "functional",
    "is_proven",
    "mask_of",
    "masked",
    "nearest",
    "open_packet",
    "open_seed",
    "pair_claim",
    "pair_of",
    "payload_count",
    "read_words",
    "rebuilt",
    "response_count",
    "seal_packet",
    "seed_commitment",
    "share_digest",
    "shares_in",
    "slot_seeds",
    "unmasked",
    "word_bytes",
]
