"""Wrong witnesses, wrong sums and malformed bytes for the norm proof."""

from collections.abc import Callable

import numpy as np

from tclearn.crypto.norm_proof import Opening, Params, commit
from tclearn.crypto.norm_proof.residues import Ints, Q, squared_norm
from tclearn.crypto.norm_proof.sampling import Stream, four_squares
from tests.support.norm_proof_forger import THREE, secret, vector


def slack_for(params: Params, values: Ints) -> list[tuple[int, ...]]:
    return [four_squares(Stream(b"slack"), params.layers[0].bound ** 2 - squared_norm(values))]


def with_a_large_entry(mask: Ints) -> Ints:
    """Set one entry to 15 standard deviations; honest responses reach about five."""
    changed = mask.copy()
    changed[0, 0] = 15 * int(mask.std())
    return changed


MEMBERS = 3
PLAIN_MODULUS = 2**28 - 57
"""t, the plaintext modulus of the specification."""


def openings(params: Params) -> list[Opening]:
    return [commit(params, vector(params, seed=seed), secret(seed)) for seed in range(MEMBERS)]


def total(found: list[Opening]) -> Ints:
    result: Ints = np.sum([opening.payload for opening in found], axis=0)
    return result


def changed(place: tuple[int, int, int], by: int) -> Callable[[Ints], Ints]:
    def change(found: Ints) -> Ints:
        found[place] += by
        return found

    return change


WRONG: dict[str, Callable[[Ints], object]] = {
    "a value one more": changed((0, 0, 0), 1),
    "a value one less": changed((2, 3, 100), -1),
    "randomness one more": changed((-1, -1, -1), 1),
    "secret part one more": changed((0, THREE.width, 3), 1),
    "padding": changed((2, 3, 255), 1),
    "a whole q": changed((0, 0, 0), Q),
    "q modulo t": lambda found: np.where(
        found == found[0, 0, 0], (found + Q) % PLAIN_MODULUS, found
    ),
    "all zero": lambda found: found * 0,
    "twice": lambda found: found * 2,
    "negated": lambda found: -found,
    "the least int64": lambda found: np.full(found.shape, np.iinfo(np.int64).min),
    "the largest int64": lambda found: np.full(found.shape, np.iinfo(np.int64).max),
    "floats": lambda found: found.astype(np.float64),
    "NaN": lambda found: np.full(found.shape, np.nan),
    "objects": lambda found: found.astype(object),
    "a block less": lambda found: found[:-1],
    "an axis more": lambda found: found[None],
    "nothing": lambda _: None,
}
MALFORMED: dict[str, Callable[[bytes], object]] = {
    "nothing": lambda _: b"",
    "the magic alone": lambda data: data[:4],
    "the head alone": lambda data: data[:133],
    "one byte less": lambda data: data[:-1],
    "one byte more": lambda data: data + b"\0",
    "half": lambda data: data[: len(data) // 2],
    "zeros": lambda data: bytes(len(data)),
    "ones": lambda data: b"\xff" * len(data),
    "the head and ones": lambda data: data[:133] + b"\xff" * (len(data) - 133),
    "the head and zeros": lambda data: data[:133] + bytes(len(data) - 133),
    "another version": lambda data: b"PQL\x01" + data[4:],
    "twice": lambda data: data + data,
    "a megabyte more": lambda data: data + bytes(10**6),
    "None": lambda _: None,
    "a number": lambda _: 5,
    "a text": lambda data: data.hex(),
    "a list": list,
    "a bytearray": bytearray,
    "an array": lambda data: np.frombuffer(data, np.uint8),
}
BAD_ARRAYS: dict[str, Callable[[Ints], object]] = {
    "floats": lambda a: a.astype(np.float64),
    "NaN": lambda a: np.full(a.shape, np.nan),
    "infinity": lambda a: np.full(a.shape, np.inf),
    "objects": lambda a: a.astype(object),
    "int32": lambda a: a.astype(np.int32),
    "uint64": lambda a: a.astype(np.uint64),
    "a list": lambda a: a.tolist(),
    "None": lambda _: None,
    "a row less": lambda a: a[:-1],
    "an axis more": lambda a: a[None],
    "the least int64": lambda a: np.full(a.shape, np.iinfo(np.int64).min),
    "the largest int64": lambda a: np.full(a.shape, np.iinfo(np.int64).max),
    "2^53": lambda a: np.full(a.shape, 2**53 + 1),
    "q more": lambda a: a + Q,
    "q less": lambda a: a - Q,
    "one more": lambda a: a + 1,
}
