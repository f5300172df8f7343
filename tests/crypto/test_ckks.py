import struct
from compression import zstd
from typing import NamedTuple

import numpy as np
import pytest

from tclearn.crypto.errors import HomomorphicError
from tclearn.crypto.homomorphic.ckks import (
    CkksEvaluator,
    CkksKey,
    CkksParameters,
    EvaluationKeys,
    encrypt_to,
)

DEPTH = 2
HEADER = struct.Struct("<HBBBBHQ")


class Owner(NamedTuple):
    parameters: CkksParameters
    key: CkksKey
    keys: EvaluationKeys
    evaluator: CkksEvaluator


@pytest.fixture(scope="module")
def owner() -> Owner:
    parameters = CkksParameters(degree=8192, depth=DEPTH, scale_bits=40, integer_bits=20)
    key = CkksKey(parameters)
    keys = key.evaluation_keys((1, -3))
    return Owner(parameters, key, keys, CkksEvaluator(parameters, keys))


def file_of(body: bytes, compression: int = 0) -> bytes:
    return HEADER.pack(0xA15E, 16, 4, 3, compression, 0, 16 + len(body)) + body


def body_of(ciphertext: bytes) -> bytearray:
    return bytearray(zstd.decompress(ciphertext[16:]))


def test_an_encrypted_computation_gives_what_numpy_gives(owner: Owner) -> None:
    parameters, key, _, evaluator = owner
    rng = np.random.default_rng(1)
    x, y, z = rng.uniform(-4, 4, (3, parameters.slots))
    data = evaluator.read(key.encrypt(x))
    model = evaluator.read(encrypt_to(parameters, key.public_key(), y))

    product = evaluator.multiply(data, model)
    turned = evaluator.rotate(evaluator.rotate(product, 1), -3)
    total = evaluator.add(evaluator.add_plain(turned, z), data)  # of two levels
    result = evaluator.multiply_plain(total, y)

    expected = (np.roll(x * y, 2) + z + x) * y
    assert result.levels == 0
    assert np.abs(key.decrypt(evaluator.write(result)) - expected).max() < 1e-5


def test_a_model_that_is_too_deep_is_refused_with_the_depth_that_is_there(owner: Owner) -> None:
    evaluator, vector = owner.evaluator, owner.evaluator.read(owner.key.encrypt([1.5]))
    for _ in range(DEPTH):
        vector = evaluator.multiply(vector, vector)
    with pytest.raises(HomomorphicError, match="at most 2 levels of multiplication"):
        evaluator.multiply(vector, vector)


def test_a_backup_opens_and_another_key_shows_noise(owner: Owner) -> None:
    values = np.linspace(-1, 1, 50)
    ciphertext = owner.key.encrypt(values)
    restored = CkksKey(owner.parameters, owner.key.secret())
    assert np.abs(restored.decrypt(ciphertext)[:50] - values).max() < 1e-6
    noise = CkksKey(owner.parameters).decrypt(ciphertext)
    assert np.abs(noise).max() > 1000
    assert abs(np.corrcoef(noise[:50], values)[0, 1]) < 0.7


def test_two_encryptions_of_the_same_differ(owner: Owner) -> None:
    assert owner.key.encrypt([1.0]) != owner.key.encrypt([1.0])


def test_no_rotation_without_its_key(owner: Owner) -> None:
    vector = owner.evaluator.read(owner.key.encrypt([1.0]))
    with pytest.raises(HomomorphicError, match="a key to rotate by 2"):
        owner.evaluator.rotate(vector, 2)
    with pytest.raises(HomomorphicError, match="no multiple"):
        owner.key.evaluation_keys((0,))


@pytest.mark.parametrize("values", [[], [[1.0]], [float("nan")], [2.0**19], [0.0] * 4097])
def test_numbers_that_do_not_fit_are_refused(owner: Owner, values: list[float]) -> None:
    with pytest.raises(HomomorphicError, match="expected"):
        owner.key.encrypt(values)


def test_malformed_ciphertexts_are_refused_before_seal_reads_them(
    owner: Owner, monkeypatch: pytest.MonkeyPatch
) -> None:
    good = owner.evaluator.write(owner.evaluator.read(owner.key.encrypt([1.0])))
    body = body_of(good)
    three, scaled = bytearray(body), bytearray(body)
    struct.pack_into("<Q", three, 33, 3)
    struct.pack_into("<d", scaled, 57, 2.0**41)
    bomb = zstd.compress(bytes(10**8))
    refused = {
        "found 3 bytes": b"abc",
        "as long as": good[:-1],
        "compressed file": file_of(b"no Zstandard", 2),
        "found more": file_of(bomb, 2),
        "compression number 1": file_of(bytes(body), 1),
        "2 polynomials, found 3": file_of(bytes(three)),
        "at the scale": file_of(bytes(scaled)),
        "bytes of a ciphertext": file_of(bytes(body[:-8])),
    }

    def seen(*_: object) -> None:
        pytest.fail("SEAL was given it")

    monkeypatch.setattr("tclearn.crypto.homomorphic.ckks.load", seen)
    for reason, data in refused.items():
        with pytest.raises(HomomorphicError, match=reason):
            owner.key.decrypt(data)


def test_numbers_in_clear_are_no_ciphertext(owner: Owner) -> None:
    body = body_of(owner.evaluator.write(owner.evaluator.read(owner.key.encrypt([1.0]))))
    half = (len(body) - 97) // 2
    body[-half:] = bytes(half)  # the second polynomial is what hides the first
    with pytest.raises(HomomorphicError, match=r"not encrypted|transparent"):
        owner.key.decrypt(file_of(bytes(body)))


def test_a_key_of_other_parameters_is_refused(owner: Owner) -> None:
    other = CkksParameters(degree=8192, depth=1, scale_bits=40, integer_bits=20)
    with pytest.raises(HomomorphicError, match=r"expected|SEAL says"):
        encrypt_to(other, owner.key.public_key(), [1.0])
    with pytest.raises(HomomorphicError, match=r"expected|SEAL says"):
        CkksEvaluator(other, owner.keys)


def test_keys_with_compressed_or_too_many_parts_never_reach_seal(owner, monkeypatch):
    body = bytes(body_of(owner.keys.relinearisation))
    start, first = body[:48], body[48 : 48 + HEADER.unpack_from(body, 48)[-1]]
    rest = body[48 + len(first) :]
    packed = file_of(zstd.compress(first[16:]), compression=2)
    seed = len(first) - 81
    refused = [
        start + packed + rest,
        start + first[: seed + 5] + b"\2" + first[seed + 6 :] + rest,
        body[:32] + struct.pack("<Q", 2**40) + body[40:],
        body[:40] + struct.pack("<Q", 1000) + body[48:],
        body[:44],
    ]
    public = body_of(owner.key.public_key())
    public[73 + 5] = 2  # the compression of its coefficients

    monkeypatch.setattr("tclearn.crypto.homomorphic.ckks.load", lambda *_: None)
    for keys in map(file_of, refused):
        for each in EvaluationKeys(keys, b""), EvaluationKeys(owner.keys.relinearisation, keys):
            with pytest.raises(HomomorphicError):
                CkksEvaluator(owner.parameters, each)
    with pytest.raises(HomomorphicError, match="bytes of a ciphertext"):
        encrypt_to(owner.parameters, file_of(bytes(public)), [1.0])
