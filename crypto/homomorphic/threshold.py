"""Threshold encryption: one public key, whose secret is shared among the members.

    joint key      a from the epoch; b = sum of b_k, b_k = -(a s_k + e_k), each committed to before
                   any is shown: else the last member would choose the sum
    shares         n of n: the s_k; t of n: each s_k dealt by Shamir, the shares added up
    decryption     h_k = lambda_k c_1 share_k + f_k + m_k; the sum is round(t (c_0 + sum h_k) / q)

The flooding f_k hides what the noise of the sum reveals about single updates. `flooding_bits`
measures it, and `check_flooding` refuses too little. The masks m_k cancel over the decrypting
members. They derive from pairwise secrets, the sum and the set of those members, so another set can
decrypt the same sum if one member spoils it. Without masks, two decryption shares of one member for
different sets would reveal the noise.

**This is secure only against members that follow the protocol.** Nothing proves that a ciphertext
is well formed: an author that sends (0, 2^100) learns the joint key from the decrypted sum. With a
single member this is encryption to one hospital, which can decrypt everything.

Sources: Mouchet, Troncoso-Pastoriza, Bossuat and Hubaux, PoPETs 2021 (the joint key); Boudgoust and
Scholl, ASIACRYPT 2023 (why decryptions are flooded).
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from ..digest import Digest, digest, sha256
from ..encoding import Value
from ..errors import HomomorphicError
from ..prg import expand_seed
from .bfv import Packing, context, key_primes, modulus, primes
from .negacyclic import DEGREE, Ints, multiply, multiply_elementwise, multiply_short, seal_transform
from .seal import decompress, load, save, sealapi, with_words

MEMBERS_MAX: Final = 64
"""The most members of a joint key."""

FLOODING_BITS_MIN: Final = 30
"""Below this, a sum is not decrypted."""

_FLOODING_BITS_GOOD: Final = 40
"""The bits of one decryption that suffice for hundreds of decryptions."""

_EXPONENT_MAX: Final = 88
_LOW_BITS: Final = 36
_KEY_SIZE_MAX: Final = 2**20


@dataclass(frozen=True, slots=True)
class MemberKey:
    """One member's part of a joint key."""

    secret: Ints = field(repr=False)
    """s_k: int64[8192] of -1, 0 and 1."""
    public: Ints = field(repr=False)
    """b_k: int64[3, 8192], modulo the primes of keys."""

    @property
    def commitment(self) -> Digest:
        """The commitment that the member publishes before any public part is revealed."""
        return sha256(self.public.astype("<i8").tobytes())


@dataclass(frozen=True, slots=True)
class KeyShare:
    """One member's share of the decryption key."""

    number: int
    """The member's number, from 1."""
    values: Ints = field(repr=False)
    """int64[2, 8192], modulo the primes of ciphertexts."""
    threshold: int
    """The number of shares needed to decrypt."""
    whole: bool = False
    """Whether it is the member's own secret, as in n-of-n decryption."""
    pairs: Mapping[int, bytes] = field(default_factory=dict, repr=False)
    """A secret shared with each other member, by number; the masks derive from it."""


def member_key(epoch: Digest, seed: bytes) -> MemberKey:
    """Make a member's part of a joint key.

    Args:
        epoch: The seed of the common polynomial.
        seed: 32 secret bytes that are used for nothing else.
    """
    draws = np.frombuffer(expand_seed(seed, 9 * DEGREE + 1024), np.uint8)
    thirds = draws[: DEGREE + 1024]
    secret = (thirds[thirds < 255][:DEGREE] % 3).astype(np.int64) - 1
    bits = draws[DEGREE + 1024 :].view("<u8")
    ones = [np.bitwise_count(bits >> np.uint64(at) & np.uint64(2**21 - 1)) for at in (0, 21)]
    noise = ones[0].astype(np.int64) - ones[1]  # of variance 10.5, as SEAL's own
    common = _common_polynomial(epoch)
    public = [
        -(multiply_short(a, secret, q) + noise) % q
        for a, q in zip(common, key_primes(), strict=True)
    ]
    return MemberKey(secret, np.stack(public))


def joint_public_key(
    epoch: Digest, publics: Sequence[Ints], commitments: Sequence[Digest], packing: Packing
) -> Any:
    """Return the key that all members encrypt under, as SEAL loads it.

    Args:
        epoch: The seed of the common polynomial.
        publics: The public part of each member.
        commitments: The earlier commitment of each member.

    Raises:
        HomomorphicError: A public part is not the one that its member committed to.
    """
    if not 1 <= len(publics) <= MEMBERS_MAX:
        raise HomomorphicError(f"expected 1 to {MEMBERS_MAX} members, found {len(publics)}")
    for number, (public, commitment) in enumerate(zip(publics, commitments, strict=True), start=1):
        if sha256(public.astype("<i8").tobytes()) != commitment:
            raise HomomorphicError(f"member {number}: expected the part of the key it committed to")
    words = [
        seal_transform(polynomial % q, q)
        for polynomials in (np.sum(publics, axis=0), _common_polynomial(epoch))
        for polynomial, q in zip(polynomials, key_primes(), strict=True)
    ]
    seal, seal_context = sealapi(), context(packing.modulus)
    any_key = seal.PublicKey()  # SEAL can create a key from numbers only by loading it
    seal.KeyGenerator(seal_context).create_public_key(any_key)
    body = decompress(save(any_key), _KEY_SIZE_MAX)
    return load(seal.PublicKey(), seal_context, with_words(body, np.stack(words).astype(np.uint64)))


def whole_shares(keys: Sequence[MemberKey]) -> tuple[KeyShare, ...]:
    """Return the shares for n-of-n decryption."""
    moduli = np.asarray(primes())[:, None]
    return tuple(
        KeyShare(i, key.secret % moduli, len(keys), whole=True)
        for i, key in enumerate(keys, start=1)
    )


def deal(key: MemberKey, holder_count: int, threshold: int, seed: bytes) -> Ints:
    """Share a member's secret, recoverable by ``threshold`` holders: int64[holders, 2, 8192].

    Args:
        seed: 32 secret bytes that are used for nothing else.
    """
    if not 1 <= threshold <= holder_count <= MEMBERS_MAX:
        raise HomomorphicError(f"expected a threshold of 1 to {holder_count}, found {threshold}")
    shares = np.empty((holder_count, len(primes()), DEGREE), np.int64)
    for row, q in enumerate(primes()):
        stream = digest("tclearn/key-shares/v1", [seed, row])
        coefficients = _sample_uniform(stream, q, (threshold - 1) * DEGREE).reshape(-1, DEGREE)
        for holder in range(1, holder_count + 1):
            value = np.zeros(DEGREE, np.int64)
            for coefficient in coefficients:
                value = multiply_elementwise((value + coefficient) % q, holder, q)
            shares[holder - 1, row] = (value + key.secret) % q
    return shares


def dealt_share(number: int, threshold: int, received: Sequence[Ints]) -> KeyShare:
    """Return a member's share of the joint key: the sum of what all members dealt to it."""
    total = sum(received) % np.asarray(primes())[:, None]
    return KeyShare(number, total, threshold)


def pair_members(shares: Sequence[KeyShare], seed: bytes) -> tuple[KeyShare, ...]:
    """Give every pair of members a shared secret.

    Args:
        shares: The shares of all members.
        seed: 32 secret bytes that are used for nothing else.
    """
    numbers = [share.number for share in shares]

    def secret(one: int, other: int) -> bytes:
        return digest("tclearn/sum-pair/v1", [seed, *sorted((one, other))])

    return tuple(
        replace(
            share,
            pairs={each: secret(share.number, each) for each in numbers if each != share.number},
        )
        for share in shares
    )


def partial_decryption(
    total: Ints,
    share: KeyShare,
    responders: Sequence[int],
    exponent: int,
    name: Digest,
    seed: bytes,
) -> Ints:
    """Return a member's decryption share of a sum, int64[ciphertexts, 2, 8192].

    Args:
        total: The encrypted sum, int64[ciphertexts, 2, 2, 8192], as the member computed it itself.
        responders: The numbers of the members that decrypt this sum.
        exponent: The width of the flooding: see `flooding_exponent`.
        name: A unique id of this sum, the same for all members.
        seed: 32 secret bytes, fresh for each sum and each set of responders.

    Raises:
        HomomorphicError: The responders exclude the member, are too few, or are unknown.
    """
    responder_count = len(set(responders))
    if share.number not in responders or not responder_count == len(responders) == share.threshold:
        raise HomomorphicError(
            f"expected {share.threshold} members with number {share.number} to open a sum, found "
            f"{sorted(responders)}"
        )
    masks = _masks(len(total), share, responders, name)
    floods = _sample_flooding(len(total), exponent, seed)
    parts = []
    for row, q in enumerate(primes()):
        polynomials, values = total[:, 1, row], share.values[row]
        if share.whole:
            product = multiply_short(polynomials, np.where(values > 1, values - q, values), q)
        else:
            weight = _lagrange(share.number, responders, q)
            product = multiply(polynomials, multiply_elementwise(values, weight, q), q)
        parts.append((product + floods[row] + masks[row]) % q)
    return np.stack(parts, axis=1)


def phase(total: Ints, partials: Sequence[Ints]) -> NDArray[np.float64]:
    """Return (c_0 + sum h_k) / q up to whole numbers, float64[ciphertexts, 8192]."""
    fraction = np.zeros((len(total), DEGREE))
    for row, q in enumerate(primes()):
        residues = (total[:, 0, row] + sum(part[:, row] for part in partials)) % q
        fraction += multiply_elementwise(residues, pow(modulus() // q, -1, q), q) / q
    return fraction


def open_sum(total: Ints, partials: Sequence[Ints], packing: Packing, value_count: int) -> Ints:
    """Return the integers of a sum, int64[value_count].

    This does not verify the result: a false or missing share gives random numbers.
    """
    fraction = phase(total, partials)
    whole = packing.modulus
    plaintexts = np.rint(fraction * whole).astype(np.int64) % whole  # exact to 2^-9: 2^-2 is enough
    return packing.unpack(
        np.where(plaintexts > whole // 2, plaintexts - whole, plaintexts), value_count
    )


def packing_for(largest: int, value_count: int, member_count: int) -> Packing:
    """Return how members of a joint key encrypt integers: two together if flooding allows it.

    Args:
        largest: The largest magnitude of an integer.
        value_count: Integers in a vector.
        member_count: Members, each with a vector.
    """
    two = Packing(largest, member_count, 2)
    roomy = flooding_bits(two, value_count, member_count) >= _FLOODING_BITS_GOOD
    return two if roomy else replace(two, together=1)


def flooding_exponent(packing: Packing, member_count: int) -> int:
    """Return r: each member floods each coefficient uniformly between -2^r and 2^r."""
    room = modulus() // packing.modulus // (4 * member_count)
    return min(room.bit_length() - 1, _EXPONENT_MAX)


def flooding_bits(
    packing: Packing, value_count: int, member_count: int, openings: int = 1
) -> float:
    """Return how well decryption shares hide the noise of a sum.

    The statistical distance between one member's flooding with and without the noise of the sum is
    at most 2^-bits, over all coefficients and decryptions.

    Args:
        value_count: Integers in a vector.
        member_count: Members of the joint key.
        openings: Sums decrypted under one key.
    """
    # The noise that remains is the rounding when SEAL drops its last prime.
    variance = packing.terms * (1 + 2 / 3 * member_count * DEGREE) / 12
    size = packing.ciphertext_count(value_count) * DEGREE * math.sqrt(2 / math.pi * variance)
    return flooding_exponent(packing, member_count) + 1 - math.log2(size) - math.log2(openings)


def check_flooding(bits: float) -> None:
    """Refuse to decrypt if the flooding is too weak.

    Raises:
        HomomorphicError: There are fewer than 30 bits.
    """
    if bits < FLOODING_BITS_MIN:
        raise HomomorphicError(
            f"expected {FLOODING_BITS_MIN} bits of flooding or more, found {bits:.1f}: open "
            "fewer sums under one key, or hide updates by masking"
        )


def _common_polynomial(epoch: Digest) -> Ints:
    seeds = (digest("tclearn/joint-key/v1", [epoch, row]) for row in range(len(key_primes())))
    return np.stack(
        [_sample_uniform(seed, q, DEGREE) for seed, q in zip(seeds, key_primes(), strict=True)]
    )


def _sample_uniform(seed: bytes, q: int, count: int) -> Ints:
    """Return residues from the stream of a seed: words of as many bits as q, those below it."""
    words = np.frombuffer(expand_seed(seed, 8 * (count + DEGREE)), "<u8")
    words = words & np.uint64(2 ** q.bit_length() - 1)
    residues: Ints = words[words < q][:count].astype(np.int64)  # all but one in 2^30
    return residues


def _sample_flooding(count: int, exponent: int, seed: bytes) -> list[Ints]:
    """Return uniform integers of one member modulo each prime, each int64[count, 8192]."""
    draws = np.frombuffer(expand_seed(seed, 16 * count * DEGREE), "<u8").reshape(2, count, DEGREE)
    high = (draws[0] >> np.uint64(63 - exponent + _LOW_BITS)).astype(np.int64)
    low = (draws[1] >> np.uint64(64 - _LOW_BITS)).astype(np.int64)
    return [
        (multiply_elementwise(high, 2**_LOW_BITS, q) + low - 2**exponent % q) % q for q in primes()
    ]


def _masks(count: int, share: KeyShare, responders: Sequence[int], name: Digest) -> list[Ints]:
    """Return the masks that cancel over all responders: per prime int64[count, 8192], signed."""
    masks = [np.zeros((count, DEGREE), np.int64) for _ in primes()]
    for other in responders:
        if other == share.number:
            continue
        if other not in share.pairs:
            raise HomomorphicError(f"expected a secret with member {other}, found none")
        about: list[Value] = [share.pairs[other], name, sorted(responders)]
        for row, q in enumerate(primes()):
            mask = _sample_uniform(digest("tclearn/sum-mask/v1", [*about, row]), q, count * DEGREE)
            masks[row] += (1 if share.number < other else -1) * mask.reshape(count, DEGREE)
    return masks


def _lagrange(number: int, responders: Sequence[int], q: int) -> int:
    others = [other for other in responders if other != number]
    above = math.prod(others)
    below = math.prod(other - number for other in others)
    return above * pow(below, -1, q) % q
