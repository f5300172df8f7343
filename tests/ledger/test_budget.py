"""The budget book against a plain count, across restarts."""

import random
from collections import Counter

import pytest

from tclearn.crypto.digest import sha256
from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.budget import BudgetBook


@pytest.mark.parametrize("seed", range(3))
def test_each_patient_is_charged_once_per_update_and_never_beyond_the_budget(seed, tmp_path):
    rng, expected, booked, refused = random.Random(seed), Counter(), set(), 0
    choices = [
        {block: set(rng.sample(range(30), 4)) for block in range(count)} for count in (1, 1, 3)
    ]
    for _ in range(25):
        key, blocks = (
            (rng.randrange(8), sha256(bytes(rng.randrange(2)))),
            rng.choice(choices),
        )
        patients = set().union(*blocks.values())
        if key not in booked and all(expected[each] < 3 for each in patients):
            booked.add(key)
            expected.update(patients)
        with BudgetBook(tmp_path / "budget", durable=False) as book:
            assert book.book(*key, blocks, 3) is (key in booked)
            assert book.spent() == expected
        refused += key not in booked
    assert refused


def test_a_damaged_book_does_not_open_as_an_empty_one(tmp_path):
    path = tmp_path / "budget"
    with BudgetBook(path) as book:
        book.book(1, sha256(b"first"), {0: {0}}, 2)
        book.book(2, sha256(b"second"), {0: {0}}, 2)
    path.write_bytes(path.read_bytes().replace(sha256(b"first"), bytes(32)))
    with pytest.raises(StoreError, match="damaged"):
        BudgetBook(path)
