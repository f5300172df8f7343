"""Streams of a seed."""

import pytest

from tclearn.crypto.prg import SEED_SIZE, expand_seed


def test_the_stream_is_that_of_the_standard() -> None:
    """NIST's AESAVS, GFSbox and KeySbox for 256 bits: the block of zeros under these keys."""
    assert expand_seed(bytes(SEED_SIZE), 16).hex() == "dc95c078a2408989ad48a21492842087"
    key = bytes.fromhex("c47b0294dbbbee0fec4757f22ffeee3587ca4730c3d33b691df38bab076bc558")
    assert expand_seed(key, 16).hex() == "46f2fb342d6f0ab477476fc501242c5f"


def test_a_longer_stream_goes_on_with_a_shorter_one() -> None:
    assert expand_seed(bytes(SEED_SIZE), 1000)[:100] == expand_seed(bytes(SEED_SIZE), 100)


@pytest.mark.parametrize("size", [0, 16, 31, 33])
def test_a_seed_has_one_size(size: int) -> None:
    with pytest.raises(ValueError, match="AES"):
        expand_seed(bytes(size), 1)
