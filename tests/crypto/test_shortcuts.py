"""Shortcuts for speed give the results of the plain code."""

from dataclasses import replace
from itertools import permutations

import pytest
import torch

from tclearn.crypto.encoding import encode
from tclearn.fl.aggregation.rules import _BLOCK_COLUMNS, _centred_products
from tclearn.ledger.format.block import Core, RecordType, core_hash

ONE, TWO = bytes([1] * 32), bytes([2] * 32)


@pytest.mark.parametrize("length", [1, _BLOCK_COLUMNS, 2 * _BLOCK_COLUMNS + 1])
def test_products_in_blocks_equal_the_products_of_whole_rows(length):
    updates = torch.randn((7, length), generator=torch.Generator().manual_seed(length))
    centred = (updates - updates.mean(0)).double()
    torch.testing.assert_close(
        _centred_products(updates), centred @ centred.T, rtol=1e-6, atol=1e-5
    )


def test_maps_with_the_same_keys_keep_their_values_and_one_order():
    for value, keys in enumerate(2 * list(permutations(["b", "aa", "a"]))):
        expected = b"\xa3\x61a%c\x61b%c\x62aa%c" % (value, value, value)
        assert encode(dict.fromkeys(keys, value)) == expected


def test_a_changed_copy_of_a_hashed_core_has_its_own_hash():
    core = Core(RecordType.REJECTED, ONE, 1, 1, ONE, (), 0, None, None)
    assert core_hash(core) == core_hash(replace(core)) != core_hash(replace(core, time_us=1))
