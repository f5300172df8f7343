"""Five members who mask their proven vectors in one slot, and ways to cheat at it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import cache

import numpy as np

from tclearn.crypto.digest import sha256
from tclearn.crypto.masking import (
    Claims,
    Mask,
    RevealedValues,
    Values,
    Words,
    add_words,
    apply_mask,
    compute_claims,
    derive_mask,
    functional,
    pair_of,
    word_bytes,
)
from tclearn.crypto.masking.functional import Functional
from tclearn.crypto.norm_proof import Params, commit, prove, verify
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.crypto.norm_proof.wire import decode_proof
from tests.support.norm_proof_forger import CONTEXT, THREE, secret, vector

NAMES = tuple(f"hospital-{number}" for number in range(1, 6))
PARAMS: Params = THREE
SUM_SEED = sha256(b"what follows from the collection")

Distort = Callable[[Ints], Ints]
"""Turns a payload into the one that an attacker masks instead."""


def own_seed(name: str) -> bytes:
    """The seed of a member's self-mask."""
    return sha256(f"own/{name}".encode())


def pair_seed(one: str, other: str) -> bytes:
    """The seed of a pair."""
    return sha256("/".join(pair_of(one, other)).encode())


def pair_seeds(name: str) -> dict[str, bytes]:
    """The seeds that a member has with all others."""
    return {each: pair_seed(name, each) for each in NAMES if each != name}


@dataclass(frozen=True)
class Handed:
    """One member's submission, together with its unmasked payload for tests to inspect."""

    payload: Ints
    commitment: bytes
    proof: bytes
    masked: Mask


@cache
def honest(name: str) -> Handed:
    """The submission of an honest member."""
    return hand_in(name)


def hand_in(
    name: str, distort: Distort = lambda payload: payload, also: Mask | None = None
) -> Handed:
    """Submit a proven, masked vector. An attacker may `distort` it, or add the mask `also`."""
    number = NAMES.index(name)
    mask = derive_mask(PARAMS, name, own_seed(name), pair_seeds(name))
    if also is not None:
        mask = Mask(
            add_words((mask.payload, also.payload)), add_words((mask.response, also.response))
        )
    opening = commit(PARAMS, vector(PARAMS, seed=number), secret(number))
    payload = apply_mask(distort(opening.payload.copy()), mask.payload)
    responses: list[Words] = []

    def hide(response: Ints) -> bytes:
        responses.append(apply_mask(response, mask.response))
        return sha256(word_bytes(responses[-1]))

    context = replace(CONTEXT, author=name, ciphertext=sha256(word_bytes(payload)))
    proof = prove(opening, context, secret(number), encrypt_mask=hide)
    verify(PARAMS, opening.commitment, proof, context)
    return Handed(opening.payload, opening.commitment, proof, Mask(payload, responses[-1]))


def functionals(handed: Mapping[str, Handed]) -> dict[str, Functional]:
    """The functional of each author."""
    return {
        name: functional(PARAMS, sha256(SUM_SEED + each.proof), each.proof)
        for name, each in handed.items()
    }


def shown(handed: Mapping[str, Handed]) -> dict[str, RevealedValues]:
    """The values that each member reveals in a dispute, if all are truthful."""
    found = functionals(handed)
    return {
        name: RevealedValues(
            found[name],
            decode_proof(PARAMS, each.proof).z[: PARAMS.payload],
            each.masked,
            own_seed(name),
            compute_claims(name, pair_seeds(name), found),
        )
        for name, each in handed.items()
    }


def total_of(handed: Mapping[str, Handed]) -> Words:
    """The sum of the masked payloads."""
    return add_words(each.masked.payload for each in handed.values())


def says(
    said: RevealedValues, *, own: Mapping[str, Values] = {}, others: Mapping[str, Values] = {}
) -> RevealedValues:
    """The revealed values with some claims replaced."""
    claims = said.claims
    return replace(said, claims=Claims({**claims.own, **own}, {**claims.others, **others}))


def changed(place: tuple[int, int, int], by: int) -> Distort:
    """Add something to one entry."""

    def distort(payload: Ints) -> Ints:
        payload[place] += by
        return payload

    return distort


def changed_element(by: int) -> Distort:
    """Add something to all 256 coefficients of one element."""

    def distort(payload: Ints) -> Ints:
        payload[0, 0] += by
        return payload

    return distort


def longer(payload: Ints) -> Ints:
    """Fifty times the vector, with its old randomness."""
    payload[:, : PARAMS.width] *= 50
    return payload


def random_mask(seed: int) -> Mask:
    """A random mask that follows from no pair's seed."""
    rng = np.random.default_rng(seed)
    mask = honest(NAMES[0]).masked
    sizes = len(mask.payload), len(mask.response)
    return Mask(*(rng.integers(0, 2**32 - 5, size, np.uint32) for size in sizes))
