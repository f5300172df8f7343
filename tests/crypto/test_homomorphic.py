import math
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
import pytest

from tclearn.crypto.digest import sha256
from tclearn.crypto.errors import HomomorphicError
from tclearn.crypto.homomorphic import bfv, threshold
from tclearn.crypto.homomorphic.key_recovery import malform_ciphertext, recover_key
from tclearn.crypto.homomorphic.negacyclic import (
    Ints,
    multiply,
    multiply_elementwise,
    multiply_short,
    seal_transform,
)
from tclearn.crypto.homomorphic.packing import pack_block
from tclearn.crypto.homomorphic.parameters import (
    DEGREE,
    check_flooding,
    flooding_bits,
    flooding_exponent,
    packing_for,
)
from tclearn.crypto.homomorphic.threshold import (
    KeyShare,
    MemberKey,
    deal,
    dealt_share,
    joint_public_key,
    member_key,
    open_sum,
    pair_members,
    partial_decryption,
    whole_shares,
)
from tests.support.campaign import CAMPAIGN
from tests.support.joint_key import to_integers

EPOCH, SUM = sha256(b"an epoch"), sha256(b"a sum")
MEMBERS, THRESHOLD, COUNT = 4, 3, 2 * DEGREE + 5
PACKING = packing_for(2**14, COUNT, MEMBERS)
WIDE = flooding_exponent(PACKING, MEMBERS)


class Members(NamedTuple):
    keys: list[MemberKey]
    public_key: Any
    values: Ints
    """One vector for each member."""
    total: Ints
    """Their sum, encrypted."""


@pytest.fixture(scope="module")
def members() -> Members:
    keys = [member_key(EPOCH, sha256(b"%d" % number)) for number in range(MEMBERS)]
    commitments = [key.commitment for key in keys]
    public_key = joint_public_key(EPOCH, [key.public for key in keys], commitments)
    values = np.random.default_rng(1).integers(-(2**14), 2**14 + 1, (MEMBERS, COUNT))
    values[:, :2] = 2**14, -(2**14)
    sent = [bfv.write(bfv.encrypt(public_key, PACKING, vector).ciphertexts) for vector in values]
    sealed = [bfv.read(each, PACKING, COUNT) for each in sent]
    return Members(keys, public_key, values, bfv.add_ciphertexts(sealed))


def dealt(keys: list[MemberKey]) -> list[KeyShare]:
    deals = [deal(key, MEMBERS, THRESHOLD, sha256(b"deal%d" % i)) for i, key in enumerate(keys)]
    received = [[each[holder] for each in deals] for holder in range(MEMBERS)]
    shares = [dealt_share(i, THRESHOLD, each) for i, each in enumerate(received, start=1)]
    return list(pair_members(shares, sha256(b"pairs")))


def whole(keys: list[MemberKey]) -> list[KeyShare]:
    return list(pair_members(whole_shares(keys), sha256(b"pairs")))


def opened(total: Ints, shares: list[KeyShare]) -> Ints:
    responders = [share.number for share in shares]
    parts = [
        partial_decryption(total, share, responders, WIDE, SUM, sha256(b"flood%d" % share.number))
        for share in shares
    ]
    return open_sum(total, parts, PACKING, COUNT)


def test_products_of_polynomials_are_those_of_plain_integers() -> None:
    rng = np.random.default_rng(2)
    for q in bfv.primes():
        a, b = rng.integers(0, q, (2, DEGREE))
        a[: DEGREE // 2] = q // 2  # as far from zero as a malformed ciphertext gets
        short = rng.integers(-1, 2, DEGREE)
        for other, product in ((short, multiply_short(a, short, q)), (b, multiply(a, b, q))):
            for place in (0, DEGREE - 3):
                turned = np.concatenate([other[place::-1], -other[:place:-1]])
                plain = sum(int(x) * int(y) for x, y in zip(a, turned, strict=True))
                assert product[place] == plain % q
            values = [seal_transform(polynomial % q, q) for polynomial in (a, other, product)]
            assert (multiply_elementwise(values[0], values[1], q) == values[2]).all()


def test_all_members_open_the_exact_sum_and_fewer_open_nothing(members: Members) -> None:
    expected = members.values.sum(axis=0)
    shares = whole(members.keys)
    assert (opened(members.total, shares) == expected).all()
    with pytest.raises(HomomorphicError, match="expected 4 members"):
        opened(members.total, shares[1:])


def test_any_t_members_open_the_exact_sum_and_t_minus_one_see_noise(members: Members) -> None:
    expected = members.values.sum(axis=0)
    shares = dealt(members.keys)
    for some in (shares[:3], [shares[0], shares[3], shares[2]]):
        assert (opened(members.total, some) == expected).all()
    for responders, needed in (([1, 2, 3], THRESHOLD), ([1, 2], 2)):  # or as if two were enough
        parts = [
            partial_decryption(
                members.total,
                replace(share, threshold=needed),
                responders,
                WIDE,
                SUM,
                sha256(b"flood"),
            )
            for share in shares[:2]
        ]
        noise = open_sum(members.total, parts, PACKING, COUNT)
        assert abs(np.corrcoef(noise, expected)[0, 1]) < 4 / math.sqrt(COUNT)
        assert np.abs(noise).mean() == pytest.approx(PACKING.base / 4, rel=0.05)


def test_a_member_opens_nothing_that_it_is_not_asked_for(members: Members) -> None:
    share = dealt(members.keys)[3]
    for responders in ([1, 2, 3], [3, 4], [4, 4, 1], [1, 2, 3, 4]):
        with pytest.raises(HomomorphicError, match="expected 3 members with number 4"):
            partial_decryption(members.total, share, responders, WIDE, SUM, sha256(b"flood"))


def test_a_joint_key_takes_only_parts_that_were_committed_to(members: Members) -> None:
    """The last member would choose the key: its own less those of the others."""
    own, *others = members.keys
    rogue = (own.public - sum(key.public for key in others)) % np.asarray(bfv.primes())[:, None]
    commitments = [key.commitment for key in members.keys]
    with pytest.raises(HomomorphicError, match="member 1: expected the part"):
        joint_public_key(EPOCH, [rogue, *(key.public for key in others)], commitments)


def beside_the_sum(members: Members, phases: Any) -> list[int]:
    """What an opened sum has beside the integers, in its first ciphertext."""
    q = math.prod(bfv.primes())
    sums = 2 * pack_block(PACKING, members.values.sum(0))[0]
    exact = [(2 * q * int(each) + PACKING.modulus) // (2 * PACKING.modulus) for each in sums]
    rest = ((one - other) % q for one, other in zip(to_integers(phases), exact, strict=True))
    return [each - q if each > q // 2 else each for each in rest]


def noise_of(members: Members) -> list[int]:
    secret = np.sum([key.secret for key in members.keys], axis=0)
    first = members.total[0]
    phases = [
        2 * (first[0, row] + multiply(first[1, row], secret % q, q)) % q
        for row, q in enumerate(bfv.primes())
    ]
    return beside_the_sum(members, phases)


@pytest.mark.parametrize("masked", [True, False])
def test_two_parts_of_one_member_for_one_sum_say_nothing_of_its_noise(
    members: Members, masked: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Members 1 and 2 open it with 3, and again with 4; 3 wants to know the noise modulo 3.

    Without masks the parts of each are small multiples of one polynomial but for floodings: their
    difference says these modulo 3, and so the noise that they hide.
    """
    if not masked:
        zeros = np.zeros((1, DEGREE), np.int64)
        monkeypatch.setattr(threshold, "_masks", lambda *_: [zeros] * 3)
    total, shares, primes = members.total[:1], dealt(members.keys), bfv.primes()

    def part(number: int, partner: int) -> Ints:
        seed, who = sha256(b"%d %d" % (number, partner)), [1, 2, partner]
        found: Ints = partial_decryption(total, shares[number - 1], who, WIDE, SUM, seed)[0]
        return found

    known = threshold._masks(1, shares[2], [1, 2, 3], SUM)  # what 3 has with 1 and 2
    phases, floods = [], [0] * DEGREE
    for row, q in enumerate(primes):
        own = 2 * multiply(total[0, 1, row], shares[2].values[row], q) + known[row][0]
        phases.append((2 * total[0, 0, row] + part(1, 3)[row] + part(2, 3)[row] + own) % q)
    for number, above, below in ((1, 8, 9), (2, 2, 3)):  # how its weight changes from 3 to 4
        first, second = part(number, 3), part(number, 4)
        apart = [
            (below * second[row] % q - above * first[row] % q) % q for row, q in enumerate(primes)
        ]
        floods = [flood + each for flood, each in zip(floods, to_integers(apart), strict=True)]
    rest = beside_the_sum(members, phases)
    right = sum(
        (each - flood - noise) % 3 == 0
        for each, flood, noise in zip(rest, floods, noise_of(members), strict=True)
    )
    assert (
        right == DEGREE if not masked else abs(right - DEGREE / 3) < 4 * math.sqrt(DEGREE * 2 / 9)
    )


def test_flooding_decides_the_packing_and_limits_the_decryptions() -> None:
    many = packing_for(2**14, 10**6, 50)
    assert (PACKING.together, many.together) == (2, 1)
    check_flooding(flooding_bits(many, 10**6, 50, openings=10**5))
    with pytest.raises(HomomorphicError, match="expected 30 bits"):
        check_flooding(flooding_bits(many, 10**6, 50, openings=10**8))


def test_a_part_of_a_decryption_is_flooded_as_wide_as_computed(members: Members) -> None:
    share = whole(members.keys)[0]
    first, second = (
        partial_decryption(members.total[:1], share, [1, 2, 3, 4], WIDE, SUM, sha256(seed))[0]
        for seed in (b"1", b"2")
    )
    widest = max(map(abs, to_integers(first - second)))
    assert 1.9 < widest / 2**WIDE < 2


@pytest.mark.slow
@pytest.mark.campaign
def test_the_largest_sums_are_exact() -> None:
    """At the ends of what a norm proof allows; in the campaign for fifty members and a million."""
    count, member_count = (10**6, 50) if CAMPAIGN else (100, 20)
    keys = [member_key(EPOCH, sha256(b"%d" % number)) for number in range(member_count)]
    commitments = [key.commitment for key in keys]
    packing = packing_for(2**14, count, member_count)
    public_key = joint_public_key(EPOCH, [key.public for key in keys], commitments)
    shares, numbers = whole(keys), list(range(1, member_count + 1))
    exponent = flooding_exponent(packing, member_count)
    rng = np.random.default_rng(3)
    for ends in ((2**14, 2**14), (-(2**14), 2**14)):
        total, sealed = np.zeros(count, np.int64), None
        for _ in range(member_count):
            values = rng.choice(ends, count)
            term = bfv.encrypt(public_key, packing, values).ciphertexts
            total, sealed = (
                total + values,
                term if sealed is None else bfv.add_ciphertexts([sealed, term]),
            )
        assert sealed is not None
        parts = (
            partial_decryption(sealed, share, numbers, exponent, SUM, sha256(b"%d" % share.number))
            for share in shares
        )
        summed = [np.zeros_like(sealed[:, 0])]
        for part in parts:  # one at a time: all of them would take gigabytes
            summed[0] = (summed[0] + part) % np.asarray(bfv.primes())[:, None]
        assert (open_sum(sealed, summed, packing, count) == total).all()


def test_a_malformed_ciphertext_gives_the_joint_key_away(members: Members) -> None:
    """Why holders decrypt only ciphertexts that are proven well formed."""
    zeros = bfv.encrypt(members.public_key, PACKING, np.zeros(1, np.int64))
    total = malform_ciphertext(zeros.ciphertexts, MEMBERS)
    shares = whole(members.keys)
    parts = [
        partial_decryption(total, each, [1, 2, 3, 4], WIDE, SUM, sha256(b"f")) for each in shares
    ]
    found = to_integers(recover_key(total, parts, MEMBERS).values)
    assert (found == np.sum([key.secret for key in members.keys], axis=0)).all()


def test_what_does_not_fit_or_is_no_ciphertext_is_refused(members: Members) -> None:
    with pytest.raises(HomomorphicError, match="expected integers up to 16384"):
        bfv.encrypt(members.public_key, PACKING, np.array([2**14 + 1]))
    sealed = bfv.write(bfv.encrypt(members.public_key, PACKING, members.values[0]).ciphertexts)
    half = len(sealed) // 4
    clear = sealed[:half] + bytes(half) + sealed[2 * half :]
    for reason, wrong in {
        "expected 688128 bytes": sealed[:-1],
        "below their primes": b"\xff" * 7 + sealed[7:],
        "not encrypted": clear,
    }.items():
        with pytest.raises(HomomorphicError, match=reason):
            bfv.read(wrong, PACKING, COUNT)
