"""The limits of an array of numbers, texts and bytes."""

import pytest

from tclearn.ledger.format.scalars import ATOMS, ITEM_COUNT_MAX, SchemaViolation


def test_an_array_of_atoms_is_read_up_to_its_limit():
    assert ATOMS.read([0] * ITEM_COUNT_MAX) == (0,) * ITEM_COUNT_MAX
    with pytest.raises(SchemaViolation):
        ATOMS.read([0] * (ITEM_COUNT_MAX + 1))


@pytest.mark.parametrize("value", [None, True, [], {}], ids=repr)
def test_only_numbers_texts_and_bytes_are_atoms(value):
    assert ATOMS.read([-1, "a", b"b"]) == (-1, "a", b"b")
    with pytest.raises(SchemaViolation):
        ATOMS.read([value])
