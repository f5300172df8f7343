"""Sums behind masks are exact; seeds, shares and packets are what was committed to, or refused."""

from itertools import combinations

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import MaskingError
from tclearn.crypto.masking import (
    SeedOpening,
    Words,
    add_words,
    apply_mask,
    check_packet,
    check_seed,
    deal,
    decrypt_packet,
    derive_mask,
    encrypt_packet,
    open_seed,
    read_words,
    reconstruct_secret,
    remove_mask,
    seed_commitment,
    share_digest,
    shares_in,
    slot_seeds,
    word_bytes,
)
from tclearn.crypto.masking import field as field_module
from tclearn.crypto.masking.field import P, nearest, residues, uniform_words
from tclearn.crypto.masking.shares import MODULUS, split
from tclearn.crypto.norm_proof import Params, parameters
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.crypto.prg import expand_seed
from tests.support.campaign import CAMPAIGN
from tests.support.hidden_sums import pair_seed

TINY = parameters(300, 1024)
SHAPE = (TINY.blocks, TINY.payload, 256)
EXTREME = 2**14


def entries(member: int, kind: str, shape: tuple[int, ...]) -> Ints:
    """The entries of a member's payload: as large as a bound admits, or random ones."""
    match kind:
        case "all at the upper end":
            return np.full(shape, EXTREME)
        case "all at the lower end":
            return np.full(shape, -EXTREME)
        case "in turn":
            signs = (np.arange(np.prod(shape)) + member) % 2 * 2 - 1
            return (signs * EXTREME).reshape(shape)
        case _:
            return np.random.default_rng(member).integers(-EXTREME, EXTREME, shape)


def hidden_sum(
    params: Params, names: list[str], kind: str, left_out: frozenset[str]
) -> tuple[Ints, Ints]:
    """The sum that comes out, and the one that integers give."""
    shape = (params.blocks, params.payload, 256)
    there = [name for name in names if name not in left_out]
    expected, handed = np.zeros(shape, np.int64), []
    for name in there:
        seeds = {each: pair_seed(name, each) for each in names if each != name}
        values = entries(names.index(name), kind, shape)
        handed.append(
            apply_mask(values, derive_mask(params, name, sha256(name.encode()), seeds).payload)
        )
        expected += values
    absent = {(name, gone): pair_seed(name, gone) for name in there for gone in left_out}
    own = [sha256(name.encode()) for name in there]
    return remove_mask(params, add_words(handed), own, absent), expected


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize("kind", ["all at the upper end", "all at the lower end", "in turn"])
def test_a_sum_of_fifty_members_at_the_extremes_is_exact(kind: str) -> None:
    """In a campaign with a million parameters."""
    params = parameters(10**6, 2**14) if CAMPAIGN else TINY
    names = [f"hospital-{number}" for number in range(50)]
    found, expected = hidden_sum(params, names, kind, frozenset(names[40:43]))
    assert np.array_equal(found, expected)


@settings(max_examples=15, deadline=None)
@given(st.integers(2, 8), st.data())
def test_a_sum_is_exact_whoever_is_left_out(count: int, data: st.DataObject) -> None:
    names = [f"hospital-{number}" for number in range(count)]
    left_out = data.draw(st.sets(st.sampled_from(names), max_size=count - 1))
    found, expected = hidden_sum(TINY, names, "any", frozenset(left_out))
    assert np.array_equal(found, expected)


def test_a_sum_without_one_of_the_seeds_is_noise() -> None:
    names = ["a", "b", "c"]
    seeds = {each: pair_seed("a", each) for each in names[1:]}
    values = apply_mask(entries(0, "any", SHAPE), derive_mask(TINY, "a", bytes(32), seeds).payload)
    for own, absent in (
        ([], {("a", each): seed for each, seed in seeds.items()}),
        ([bytes(32)], {("a", "b"): seeds["b"]}),
    ):
        found = remove_mask(TINY, values, own, absent).reshape(-1)
        assert np.abs(found).mean() > P // 5
        assert abs(np.corrcoef(found, entries(0, "any", SHAPE).reshape(-1))[0, 1]) < 0.05


def test_words_are_those_of_the_stream_below_p(monkeypatch: pytest.MonkeyPatch) -> None:
    plain = np.frombuffer(expand_seed(bytes(32), 200_000), "<u4")
    assert np.array_equal(uniform_words(bytes(32), 20_000), plain[:20_000])
    monkeypatch.setattr(field_module, "P", 2**31)  # half of all words are refused
    assert np.array_equal(uniform_words(bytes(32), 20_000), plain[plain < 2**31][:20_000])


@given(st.lists(st.integers(-(P // 2), P // 2), min_size=1, max_size=20))
def test_integers_up_to_half_of_p_come_back(values: list[int]) -> None:
    assert nearest(residues(np.array(values, np.int64))).tolist() == values


def test_only_words_are_read() -> None:
    words: Words = np.array([0, 1, P - 1], np.uint32)
    found = read_words(word_bytes(words), 3)
    assert found is not None
    assert np.array_equal(found, words)
    assert read_words(word_bytes(words), 2) is None
    assert read_words(word_bytes(np.array([P], np.uint32)), 1) is None


# Seeds


def test_a_seed_counts_for_its_slot_and_pair_only() -> None:
    root, other = bytes(32), b"\1" * 32
    commitment = seed_commitment(root, 9)
    for slot in range(1, 10):
        opening = open_seed(root, slot, 9)
        assert opening.seed == slot_seeds(root, 9)[slot - 1]
        check_seed(opening, slot, 9, commitment)
        false = [
            (opening, slot % 9 + 1, commitment),
            (opening, slot, seed_commitment(other, 9)),
            (SeedOpening(other, opening.path), slot, commitment),
            (SeedOpening(opening.seed, opening.path[1:]), slot, commitment),
            (opening, 10, commitment),
        ]
        for wrong, at, of in false:
            with pytest.raises(MaskingError):
                check_seed(wrong, at, 9, of)
    assert len(set(slot_seeds(root, 9))) == 9


# Shares


@pytest.mark.parametrize(("holders", "threshold"), [(4, 3), (5, 4), (7, 5)])
def test_any_set_of_enough_holders_rebuilds_a_secret_and_no_smaller_one(
    holders: int, threshold: int
) -> None:
    secret = b"\xff" * 32
    shares = split(secret, holders, threshold, b"\2" * 32)
    for chosen in combinations(range(holders), threshold):
        assert reconstruct_secret({holder: shares[holder] for holder in chosen}) == secret
    for chosen in combinations(range(holders), threshold - 1):
        few = {holder: shares[holder] for holder in chosen}
        assert reconstruct_secret(few) != secret
        # Whatever the secret were, there is a share of another holder that fits: nothing is known.
        (another,) = [holder for holder in range(holders) if holder not in chosen][:1]
        for guess in (bytes(32), b"\xff" * 32):
            share = _share_that_gives(guess, few, another)
            assert reconstruct_secret({**few, another: share}) == guess


def _share_that_gives(secret: bytes, few: dict[int, bytes], holder: int) -> bytes:
    """The share of one more holder with which some others rebuild a secret."""
    points = {0: int.from_bytes(secret, "little")}
    points |= {each + 1: int.from_bytes(share, "little") for each, share in few.items()}
    value = 0
    for x, y in points.items():
        term = y
        for other in points:
            if other != x:
                term = term * (holder + 1 - other) * pow(x - other, -1, MODULUS) % MODULUS
        value += term
    return (value % MODULUS).to_bytes(33, "little")


def test_shares_of_no_secret_are_refused() -> None:
    with pytest.raises(MaskingError, match="one secret"):
        reconstruct_secret({0: (MODULUS - 1).to_bytes(33, "little")})


# Packets


def test_a_packet_opens_for_its_holder_and_slot_and_holds_what_was_dealt() -> None:
    secrets = [bytes([number]) * 32 for number in range(3)]
    dealing = deal(secrets, 5, 4, b"\3" * 32)
    root = b"\4" * 32
    sealed = encrypt_packet(root, 7, "a", dealing.bodies[2])
    body = decrypt_packet(root, 7, "a", sealed)
    check_packet(body, dealing.digests, 3, 2)
    assert [sha256(share) for share in shares_in(body)] == [
        share_digest(dealing.digests, 3, 2, secret) for secret in range(3)
    ]
    for slot, author, data in ((8, "a", sealed), (7, "b", sealed), (7, "a", sealed[:-1])):
        with pytest.raises(MaskingError, match="packet of"):
            decrypt_packet(root, slot, author, data)
    wrong = bytes([body[0] ^ 1]) + body[1:]
    for holder, data in ((1, body), (2, wrong), (2, body[33:]), (5, b"")):
        with pytest.raises(MaskingError, match="shares that were dealt"):
            check_packet(data, dealing.digests, 3, holder)
    bodies = {holder: shares_in(dealing.bodies[holder]) for holder in range(4)}
    for number, secret in enumerate(secrets):
        assert (
            reconstruct_secret({holder: shares[number] for holder, shares in bodies.items()})
            == secret
        )


def test_digests_are_no_shares() -> None:
    digests = deal([bytes(32)], 4, 3, bytes(32)).digests
    assert share_digest(digests, 1, 3, 0) == Digest(digests[-32:])
