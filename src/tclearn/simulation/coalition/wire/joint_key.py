"""Updates under a threshold key: the coalition's keys, and an author's encryption.

An author proves the norm of its update and encrypts the opening of its commitment. The key holders
decrypt the sum (`aggregation.decryption`). A round takes one slot.

This hides single updates only from hospitals that follow the protocol: see
`crypto.homomorphic.threshold`. A single holder can decrypt every update. Source:
docs/spec/secure-aggregation.md.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from tclearn.config.rng import Secret
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.errors import HomomorphicError
from tclearn.crypto.homomorphic import bfv, threshold
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import payload_count
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.norm import NormRule, derive_proof_params

Residues: TypeAlias = NDArray[np.int64]
"""Ciphertexts, int64[count, 2, 2, 8192], or a decryption share, int64[count, 2, 8192]."""

ATTEMPTS_MAX: Final = 15
"""The limit on the sets of holders that are asked to decrypt one sum: a leader of seven hospitals
has so many ways to leave out two."""
_ATTEMPTS_MIN: Final = 3
"""A run is refused if its flooding does not allow so many attempts in each round."""

_MEMBER_LABEL = "tclearn/sum-key/v1"


@dataclass(frozen=True, slots=True)
class SumKeys:
    """One hospital's public key for updates, and its key share if it is a holder."""

    node: NodeId
    holders: tuple[NodeId, ...]
    """The holders of key shares, by their numbers from 1."""
    needed: int
    """The number of holders that a decryption needs."""
    quorum: int
    """The fewest updates in a sum that its hospital helps to decrypt."""
    public_key: Any = field(repr=False)
    """The joint key, as Microsoft SEAL has loaded it."""
    share: threshold.KeyShare | None = field(repr=False)
    """Its own key share; None if it is no holder."""
    seed: bytes = field(repr=False)
    """The secret seed of its noise flooding."""
    attempts_max: int = ATTEMPTS_MAX
    """The most sets of holders that may be asked to decrypt one sum."""


def make_sum_keys(
    secret: Secret,
    run: Digest,
    members: Sequence[NodeId],
    holders: Sequence[NodeId],
    needed: int,
    quorum: int,
    packing: bfv.Packing,
    attempts_max: int,
) -> Mapping[NodeId, SumKeys]:
    """Make the threshold key of a coalition.

    Like all keys of a simulation, it derives from the run's `secret`; `run` makes it differ
    between runs. For the other arguments, see `SumKeys`.
    """
    seeds = {node: digest(_MEMBER_LABEL, [secret, run, node]) for node in members}
    keys = [threshold.member_key(run, seeds[node]) for node in holders]
    publics = [key.public for key in keys]
    commitments = [key.commitment for key in keys]
    public_key = threshold.joint_public_key(run, publics, commitments, packing)
    dealt = _shares(keys, needed, [seeds[each] for each in holders])
    paired = threshold.pair_members(dealt, digest("tclearn/sum-pairs/v1", [secret, run]))
    shares = dict(zip(holders, paired, strict=True))
    return {
        node: SumKeys(
            node=node,
            holders=tuple(holders),
            needed=needed,
            quorum=quorum,
            public_key=public_key,
            share=shares.get(node),
            seed=seeds[node],
            attempts_max=attempts_max,
        )
        for node in members
    }


@lru_cache(8)
def packing_of(rule: NormRule) -> bfv.Packing:
    """The packing of a coalition's updates into ciphertexts."""
    params = derive_proof_params(rule)
    largest = max(rule.bound, math.isqrt(params.block_randomness2))  # all that a proof admits
    return threshold.packing_for(largest, payload_count(params), rule.members)


def count_ciphertexts(rule: NormRule) -> int:
    """The number of ciphertexts of an update."""
    return packing_of(rule).ciphertext_count(payload_count(derive_proof_params(rule)))


def count_attempts(rule: NormRule, round_count: int, holder_count: int, needed: int) -> int:
    """The most sets of holders that decrypt one sum: all of a leader's, as far as flooding allows.

    Raises:
        HomomorphicError: The flooding is too weak for so many rounds.
    """
    value_count = payload_count(derive_proof_params(rule))
    bits = {
        count: threshold.flooding_bits(
            packing_of(rule), value_count, rule.members, round_count * count
        )
        for count in range(_ATTEMPTS_MIN, ATTEMPTS_MAX + 1)
    }
    threshold.check_flooding(bits[_ATTEMPTS_MIN])
    affordable = max(count for count in bits if bits[count] >= threshold.FLOODING_BITS_MIN)
    return min(affordable, math.comb(holder_count - 1, needed - 1))


def _shares(
    keys: Sequence[threshold.MemberKey], needed: int, seeds: Sequence[bytes]
) -> Sequence[threshold.KeyShare]:
    if needed == len(keys):
        return threshold.whole_shares(keys)
    deals = [
        threshold.deal(key, len(keys), needed, digest("tclearn/sum-key-deal/v1", own))
        for key, own in zip(keys, seeds, strict=True)
    ]
    return [
        threshold.dealt_share(number, needed, [deal[number - 1] for deal in deals])
        for number in range(1, len(keys) + 1)
    ]


def encrypt_opening(rule: NormRule, keys: SumKeys, payload: NDArray[np.int64]) -> bytes:
    """Encrypt the opening of an update's commitment.

    Ciphertexts are random: a replay gives the same core, but other ciphertexts.
    """
    packing = packing_of(rule)
    # Only a cheat has larger integers, and what it encrypts instead opens nothing either.
    integers = np.clip(payload, -packing.largest, packing.largest).reshape(-1)
    return bfv.write(bfv.encrypt(keys.public_key, packing, integers))


def read_encrypted(rule: NormRule, author: NodeId, payload: bytes) -> Residues:
    """Read the ciphertexts of an update.

    Raises:
        Violation: ``BAD_PAYLOAD``: they are none.
    """
    try:
        return bfv.read(payload, packing_of(rule), payload_count(derive_proof_params(rule)))
    except HomomorphicError as error:
        raise Violation(Code.BAD_PAYLOAD, f"the encrypted update of {author}", str(error)) from None
