"""Disputes about hidden sums, on real norm proofs: the right one is named, and nobody else."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import combinations

import networkx as nx
import numpy as np
import pytest

from tclearn.crypto.errors import ProofError
from tclearn.crypto.masking import (
    Mask,
    Words,
    add_words,
    blame,
    derive_mask,
    draw_pairs,
    functional,
    is_proven,
    pair_claim,
    pair_of,
    remove_mask,
    word_bytes,
)
from tclearn.crypto.masking.field import P, residues, uniform_words
from tclearn.crypto.masking.functional import VALUE_COUNT, Values, sum_results
from tclearn.crypto.masking.masks import pair_mask
from tclearn.crypto.norm_proof import check_sum
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.crypto.norm_proof.ring import N
from tests.support.campaign import tries
from tests.support.hidden_sums import (
    NAMES,
    PARAMS,
    Distort,
    Handed,
    changed,
    changed_element,
    functionals,
    hand_in,
    honest,
    longer,
    own_seed,
    pair_seed,
    pair_seeds,
    random_mask,
    says,
    shown,
    total_of,
)

CHEAT, SECOND, VICTIM = NAMES[1], NAMES[2], NAMES[3]
LIES = tries(40, 1500)
ONE_MORE = changed((0, 0, 17), 1)


def everybody(**others: Handed) -> dict[str, Handed]:
    """What all hand in; some hand in something else."""
    return {name: honest(name) for name in NAMES} | {CHEAT: others.get("cheat", honest(CHEAT))}


def opens(handed: Mapping[str, Handed], masked_sum: Words) -> bool:
    """Whether the sum behind a masked one opens the sum of the commitments."""
    total = remove_mask(PARAMS, masked_sum, [own_seed(name) for name in handed], {})
    try:
        check_sum(PARAMS, [each.commitment for each in handed.values()], total)
    except ProofError:
        return False
    return True


@pytest.mark.slow
def test_honest_members_sum_opens_and_nobody_is_blamed() -> None:
    handed = everybody()
    assert opens(handed, total_of(handed))
    found = blame(shown(handed), total_of(handed), {})
    assert (found.masks, found.claims, found.closed, found.adder) == ((), (), (), False)


OTHERS: dict[str, Distort] = {
    "another payload": longer,
    "one unit in one coordinate": ONE_MORE,
    "one unit in all of an element": changed_element(1),
    "half of p in all of an element": changed_element(P // 2),
    "half of 2^32 in all of an element": changed_element(2**31),
}


@pytest.mark.slow
@pytest.mark.parametrize("distort", OTHERS.values(), ids=OTHERS)
def test_who_masks_something_else_than_it_proved_is_named(distort: Distort) -> None:
    handed = everybody(cheat=hand_in(CHEAT, distort))
    assert not opens(handed, total_of(handed))
    found = blame(shown(handed), total_of(handed), {})
    assert (found.masks, found.claims, found.closed, found.adder) == ((CHEAT,), (), (), False)


def test_who_uses_other_masks_and_lies_about_them_is_named_once_the_seed_is_shown() -> None:
    more = random_mask(1)
    handed = everybody(cheat=hand_in(CHEAT, also=more))
    said = shown(handed)
    function = said[CHEAT].functional
    lie = sum_results((said[CHEAT].claims.own[VICTIM], function.of(more)))
    said[CHEAT] = says(said[CHEAT], own={VICTIM: lie})
    pair = pair_of(CHEAT, VICTIM)
    found = blame(said, total_of(handed), {})
    assert (found.masks, found.claims, found.closed, found.adder) == ((), (), (pair,), False)
    found = blame(said, total_of(handed), {pair: pair_seed(*pair)})
    assert (found.masks, found.claims, found.closed, found.adder) == (
        (),
        ((CHEAT, CHEAT, VICTIM),),
        (),
        False,
    )


def test_a_second_liar_who_speaks_of_an_honest_mask_is_named_as_well() -> None:
    handed = everybody(cheat=hand_in(CHEAT, ONE_MORE))
    said = shown(handed)
    lie = sum_results((said[SECOND].claims.others[VICTIM], (1,) * VALUE_COUNT))
    said[SECOND] = says(said[SECOND], others={VICTIM: lie})
    pair = pair_of(SECOND, VICTIM)
    found = blame(said, total_of(handed), {})
    assert (found.masks, found.closed) == ((CHEAT,), (pair,))
    found = blame(said, total_of(handed), {pair: pair_seed(*pair)})
    assert (found.masks, found.claims, found.closed) == ((CHEAT,), ((SECOND, VICTIM, SECOND),), ())


FALSE_SUMS: dict[str, Callable[[list[Words]], list[Words]]] = {
    "one unit more": lambda terms: [*terms, np.eye(1, len(terms[0]), 5, np.uint32)[0]],
    "one left out": lambda terms: terms[1:],
    "one counted twice": lambda terms: [*terms, terms[0]],
    "one in the place of another": lambda terms: [terms[1], *terms[1:]],
}


@pytest.mark.parametrize("falsify", FALSE_SUMS.values(), ids=FALSE_SUMS)
def test_who_adds_up_wrongly_is_named(falsify: Callable[[list[Words]], list[Words]]) -> None:
    handed = everybody()
    masked_sum = add_words(falsify([each.masked.payload for each in handed.values()]))
    assert not opens(handed, masked_sum)
    found = blame(shown(handed), masked_sum, {})
    assert (found.masks, found.claims, found.closed, found.adder) == ((), (), (), True)


def test_nobody_who_adds_up_wrongly_hides_behind_a_cheat() -> None:
    handed = everybody(cheat=hand_in(CHEAT, ONE_MORE))
    masked_sum = total_of(handed)
    masked_sum[5] = (int(masked_sum[5]) + 1) % P
    found = blame(shown(handed), masked_sum, {})
    assert (found.masks, found.adder) == ((CHEAT,), True)


def test_two_liars_who_back_one_false_claim_are_not_named_and_nobody_else_is() -> None:
    more = random_mask(2)
    handed = everybody(cheat=hand_in(CHEAT, also=more))
    said = shown(handed)
    lie = sum_results((said[CHEAT].claims.own[SECOND], said[CHEAT].functional.of(more)))
    said[CHEAT] = says(said[CHEAT], own={SECOND: lie})
    said[SECOND] = says(said[SECOND], others={CHEAT: lie})
    found = blame(said, total_of(handed), {})
    assert (found.masks, found.claims, found.closed, found.adder) == ((), (), (), False)
    pair = pair_of(CHEAT, SECOND)
    found = blame(said, total_of(handed), {pair: pair_seed(*pair)})
    assert found.claims == ((CHEAT, CHEAT, SECOND), (SECOND, CHEAT, SECOND))


@pytest.mark.slow
def test_drawn_pairs_never_part_the_honest_authors_of_a_sum() -> None:
    """Whoever the liars are; with one pair more they could."""
    for members in range(4, 21):
        threshold = 2 * members // 3 + 1
        liars = 2 * threshold - members - 1
        for count in range(2, members + 1):  # the groups of a search are smaller than a quorum
            responses = {f"h{number}": b"y" for number in range(count)}
            secret = nx.complete_graph(responses)
            secret.remove_edges_from(draw_pairs(responses, b"sum", members, threshold))
            needed = min(liars + 1, count - 1)
            assert nx.node_connectivity(secret) == needed
            assert secret.number_of_edges() == (needed * count + 1) // 2
            if members <= 10 and count > liars:
                for authors in combinations(responses, count - liars):
                    assert nx.is_connected(secret.subgraph(authors))


def test_the_draw_follows_from_what_every_author_had_fixed() -> None:
    """Whoever knows all but one masked y knows nothing of it."""
    responses = {f"h{number}": bytes([number]) * 8 for number in range(20)}
    drawn = draw_pairs(responses, b"sum", 20, 14)
    assert len(drawn) == len(set(drawn)) == 110
    assert drawn == draw_pairs(dict(reversed(responses.items())), b"sum", 20, 14)
    for name in responses:
        other = draw_pairs({**responses, name: b"another"}, b"sum", 20, 14)
        assert len(set(drawn) & set(other)) < 80  # by chance, 64
    assert drawn != draw_pairs(responses, b"another sum", 20, 14)


def test_an_absent_partner_is_no_excuse() -> None:
    """What a member says of its mask with somebody outside the sum is compared with the seed."""
    handed = everybody()
    gone = NAMES[-1]
    del handed[gone]
    said = shown(handed)
    known = {pair_of(name, gone): pair_seed(name, gone) for name in handed}
    assert blame(said, total_of(handed), known).claims == ()
    lie = sum_results((said[CHEAT].claims.own[gone], (0, 0, 0, 1)))
    said[CHEAT] = says(said[CHEAT], own={gone: lie})
    assert blame(said, total_of(handed), known).claims == ((CHEAT, CHEAT, gone),)


@pytest.mark.slow
@pytest.mark.campaign
def test_no_honest_member_is_named_whatever_two_liars_say() -> None:
    """Random lies about random masks; all seeds that are disputed are shown."""
    rng = np.random.default_rng(7)
    handed = everybody()
    truth, masked_sum = shown(handed), total_of(handed)
    liars = (CHEAT, SECOND)
    for _ in range(LIES):
        said = dict(truth)
        for liar in liars:
            about = NAMES[int(rng.integers(len(NAMES)))]
            value: Values = tuple(map(int, rng.integers(0, P, VALUE_COUNT)))
            own = rng.random() < 0.5
            claims = {about: value} if about != liar else {}
            said[liar] = says(said[liar], **{"own" if own else "others": claims})
        first = blame(said, masked_sum, {})
        found = blame(said, masked_sum, {pair: pair_seed(*pair) for pair in first.closed})
        assert not found.closed
        assert {*found.masks, *(name for name, _, _ in found.claims)} <= set(liars)
        assert not found.adder


# What the functional must not be


def kernel(seed: bytes) -> Distort:
    """What nobody would notice who had drawn the functional before the vector was fixed."""
    words = uniform_words(seed, VALUE_COUNT * (PARAMS.payload + N)).reshape(VALUE_COUNT, -1)
    weights = solution(words[:, : VALUE_COUNT + 1].tolist())

    def distort(payload: Ints) -> Ints:
        payload[0, : VALUE_COUNT + 1, 0] += weights
        return payload

    return distort


def solution(rows: list[list[int]]) -> Ints:
    """A vector that a matrix of one more column than rows maps to zero modulo p."""
    for column in range(len(rows)):
        factor = pow(rows[column][column], -1, P)
        pivot = rows[column] = [each * factor % P for each in rows[column]]
        for k, row in enumerate(rows):
            if k != column:
                rows[k] = [(a - row[column] * b) % P for a, b in zip(row, pivot, strict=True)]
    return np.array([*(-row[-1] % P for row in rows), 1], np.int64)


def test_who_knows_the_functional_beforehand_would_pass() -> None:
    """So it follows from what its author has signed: the seed of another slot convicts it."""
    known = b"\7" * 32
    cheat = hand_in(CHEAT, kernel(known))
    said = shown({**everybody(), CHEAT: cheat})[CHEAT]
    assert not is_proven(said)
    guessed = functional(PARAMS, known, cheat.proof)
    own = {each: pair_claim(guessed, seed, CHEAT, each) for each, seed in pair_seeds(CHEAT).items()}
    assert is_proven(says(replace(said, functional=guessed), own=own))


def test_masks_of_responses_do_not_cancel() -> None:
    """Else two members' y would follow from what a dispute shows, and z would give x away."""
    one, other = NAMES[:2]
    seed = pair_seed(one, other)
    masks = [pair_mask(PARAMS, seed, *pair) for pair in ((one, other), (other, one))]
    first, second = (each.response.astype(np.int64) for each in masks)
    for together in ((first + second) % P, first - second):
        assert np.count_nonzero(together) > len(together) - 3
    assert not np.any((masks[0].payload.astype(np.int64) + masks[1].payload) % P)


def check_noise(words: Words, hidden: Words) -> None:
    """Bytes are uniform, and words go neither with those before them nor with what is hidden."""
    octets = np.frombuffer(word_bytes(words), np.uint8)
    expected = len(octets) / 256
    squares = ((np.bincount(octets, minlength=256) - expected) ** 2 / expected).sum()
    assert abs(squares - 255) < 4 * (2 * 255) ** 0.5
    for other in (np.roll(words, 1), hidden):
        assert abs(np.corrcoef(words, other)[0, 1]) < 4 / len(words) ** 0.5


def test_a_masked_vector_is_noise_to_whoever_has_no_seed() -> None:
    handed = honest(VICTIM)
    check_noise(handed.masked.payload, residues(handed.payload.reshape(-1)))
    check_noise(handed.masked.response, handed.masked.payload[: len(handed.masked.response)])


def test_a_claim_says_nothing_while_one_honest_partner_is_closed() -> None:
    """For every payload there is a mask with that partner that leads to the same claims."""
    handed = honest(VICTIM)
    function = functionals({VICTIM: handed})[VICTIM]
    open_seeds = {each: seed for each, seed in pair_seeds(VICTIM).items() if each != NAMES[0]}
    known = derive_mask(PARAMS, VICTIM, own_seed(VICTIM), open_seeds)
    rest = Mask(
        residues(handed.masked.payload.astype(np.int64) - known.payload),
        residues(handed.masked.response.astype(np.int64) - known.response),
    )
    check_noise(rest.payload, residues(handed.payload.reshape(-1)))
    assert function.of(rest) != function.of(handed.masked)
