"""Updates and their mean."""

import hashlib

import numpy as np
import pytest
import torch
from hypothesis import given
from hypothesis import strategies as st

from tclearn.fl.aggregation.mean import fedavg
from tclearn.fl.errors import UpdateError, WeightsError
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights, unflatten
from tclearn.fl.training.numerics import pin
from tclearn.fl.update import (
    BLOCK_SIZE,
    Delta,
    Update,
    apply,
    delta_to_bytes,
    difference,
    l2_norm,
    scale_by_largest,
    stack_deltas,
    update_digest,
)

pin()

SPEC = ModelSpec("mlp", 3, 2, (4,))
COUNT = 26


def vector(seed: int, length: int = COUNT) -> torch.Tensor:
    return torch.randn(length, generator=torch.Generator().manual_seed(seed))


def update_of(author: str, values: torch.Tensor, sample_count: int) -> Update:
    return Update(author, Delta(values), sample_count)


updates_lists = st.lists(
    st.tuples(st.integers(1, 10**6), st.integers(0, 2**32)), min_size=1, max_size=8
).map(
    lambda parts: [
        update_of(f"hospital-{index}", vector(seed), count)
        for index, (count, seed) in enumerate(parts)
    ]
)


def test_base_plus_difference_is_the_trained_model_up_to_rounding() -> None:
    base, trained = initial_weights(SPEC, 1), initial_weights(SPEC, 2)
    delta = difference(trained, base)
    assert delta.dtype == torch.float32
    assert delta.shape == (COUNT,)
    assert torch.allclose(flatten(apply(SPEC, base, delta)), flatten(trained), atol=1e-7)


def test_applying_leaves_the_base_as_it_was() -> None:
    base = initial_weights(SPEC, 1)
    before = flatten(base)
    apply(SPEC, base, torch.ones(COUNT))
    assert torch.equal(flatten(base), before)


@pytest.mark.parametrize("delta", [torch.ones(1), torch.ones(COUNT + 1), torch.ones(COUNT, 1)])
def test_a_delta_of_another_shape_is_never_broadcast(delta: torch.Tensor) -> None:
    with pytest.raises(WeightsError, match="expected a delta"):
        apply(SPEC, initial_weights(SPEC, 1), delta)


@given(seed=st.integers(0, 2**32), special=st.sampled_from([float("nan"), float("-inf"), -0.0]))
def test_a_delta_survives_sending_bit_by_bit(seed: int, special: float) -> None:
    delta = vector(seed)
    delta[seed % COUNT] = special
    data = delta_to_bytes(delta)
    assert len(data) == 4 * COUNT
    assert delta_to_bytes(Delta.from_file(SPEC, data).to_tensor()) == data


def test_a_delta_is_little_endian() -> None:
    assert delta_to_bytes(torch.tensor([1.0])) == b"\x00\x00\x80\x3f"


@given(data=st.binary(max_size=8 * COUNT))
def test_bytes_of_any_other_length_are_no_delta(data: bytes) -> None:
    if len(data) == 4 * COUNT:
        assert delta_to_bytes(Delta.from_file(SPEC, data).to_tensor()) == data
        return
    with pytest.raises(UpdateError, match=f"expected 104 bytes of delta, found {len(data)}"):
        Delta.from_file(SPEC, data)


def test_the_digest_of_an_update_covers_author_count_and_every_bit() -> None:
    delta = vector(1)
    flipped = delta.clone()
    flipped[0] = -flipped[0]
    variants = [
        update_of("a", delta, 5),
        update_of("b", delta, 5),
        update_of("a", delta, 6),
        update_of("a", flipped, 5),
        update_of("a", delta[:-1], 5),
    ]
    assert len({update_digest(update) for update in variants}) == len(variants)
    assert update_digest(variants[0]) == update_digest(update_of("a", delta.clone(), 5))


@pytest.mark.parametrize("count", [0, -1, 2**40 + 1])
def test_a_sample_count_outside_its_range_is_refused(count: int) -> None:
    with pytest.raises(UpdateError, match="sample_count is 1 to"):
        update_of("a", vector(1), count)


@pytest.mark.parametrize("delta", [torch.zeros(3).double(), torch.zeros((3, 1))])
def test_a_delta_that_is_no_vector_of_float32_is_refused(delta: torch.Tensor) -> None:
    with pytest.raises(UpdateError, match="a delta is a vector of float32"):
        update_of("a", delta, 1)


@given(updates=updates_lists)
def test_the_mean_is_that_of_the_naive_sum(updates: list[Update]) -> None:
    total = sum(update.sample_count for update in updates)
    columns = zip(*(update.delta.values.tolist() for update in updates), strict=True)
    naive = [
        sum(value * update.sample_count for value, update in zip(column, updates, strict=True))
        / total
        for column in columns
    ]
    assert torch.allclose(fedavg(updates), torch.tensor(naive), rtol=1e-6, atol=1e-7)


@pytest.mark.slow
@given(updates=updates_lists, data=st.data())
def test_the_mean_does_not_depend_on_the_order_of_arrival(
    updates: list[Update], data: st.DataObject
) -> None:
    shuffled = data.draw(st.permutations(updates))
    assert delta_to_bytes(fedavg(shuffled)) == delta_to_bytes(fedavg(updates))


@given(update=updates_lists.map(lambda updates: updates[0]))
def test_the_mean_of_one_update_is_that_update(update: Update) -> None:
    assert torch.equal(fedavg([update]), update.delta.to_tensor())


def test_more_samples_weigh_more() -> None:
    mean = fedavg([update_of("a", torch.zeros(2), 1), update_of("b", torch.ones(2), 3)])
    assert mean.dtype == torch.float32
    assert mean.tolist() == [0.75, 0.75]


@pytest.mark.parametrize(
    ("updates", "problem"),
    [
        ([], "there are no updates"),
        ([update_of("a", vector(1), 1), update_of("a", vector(2), 1)], "a appears twice"),
        ([update_of("b", vector(1, 3), 1), update_of("a", vector(2, 4), 1)], "a sent 4 .* b 3"),
        ([update_of("a", vector(1, 3), 1), update_of("b", vector(2, 1), 1)], "a sent 3 .* b 1"),
    ],
)
def test_what_cannot_be_combined_is_refused(updates: list[Update], problem: str) -> None:
    with pytest.raises(UpdateError, match=problem):
        fedavg(updates)


def test_a_trained_difference_can_be_unflattened() -> None:
    base, trained = initial_weights(SPEC, 1), initial_weights(SPEC, 2)
    assert set(unflatten(SPEC, difference(trained, base))) == set(base)


def test_nobody_can_change_a_delta_that_hospitals_share() -> None:
    trained = Delta(vector(1))
    for delta in (Delta(vector(1)), trained, Delta.from_file(SPEC, trained.file)):
        with pytest.raises(ValueError, match="read-only"):
            delta.values[0] = 0
        delta.to_tensor().zero_()
        stack_deltas([delta]).zero_()
        assert delta.to_tensor().equal(vector(1))


def test_a_delta_and_its_file_are_one_copy() -> None:
    delta = Delta(vector(1))
    received = Delta.from_file(SPEC, delta.file)
    assert np.shares_memory(delta.values, received.values)
    assert received.digest == delta.digest == hashlib.sha256(vector(1).numpy()).digest()


@pytest.mark.parametrize("length", [BLOCK_SIZE, BLOCK_SIZE + 1, 2 * BLOCK_SIZE + 23, 300_007])
def test_a_norm_and_a_mean_in_blocks_have_the_bits_of_whole_vectors(length: int) -> None:
    counts = [3, 1_000_003, 2**40 - 1]
    rows = [vector(seed, length) * vector(seed + 9, length).exp() for seed in range(3)]
    for row in rows:
        largest = float(row.abs().max())
        whole = largest * scale_by_largest(row.double().numpy(), largest)[1]
        assert Delta(row).norm == l2_norm(row) == whole
    total = sum(row.double() * count for row, count in zip(rows, counts, strict=True))
    updates = [update_of(*fields) for fields in zip("abc", rows, counts, strict=True)]
    assert fedavg(updates).equal((total / sum(counts)).float())


@pytest.mark.parametrize("length", [5, BLOCK_SIZE + 37])
def test_the_mean_of_diverged_updates_has_the_bits_of_a_sum_in_torch(length: int) -> None:
    """A rejected model is recorded too, so the sign of its NaNs reaches the chain."""
    specials = torch.tensor([torch.nan, -torch.nan, torch.inf, -torch.inf, 1.0])
    rng = torch.Generator().manual_seed(1)
    rows = specials[torch.randint(len(specials), (4, length), generator=rng)]
    total = torch.zeros(length, dtype=torch.float64)
    for row in rows:
        total += row.double() * 3
    updates = [update_of(author, row, 3) for author, row in zip("abcd", rows, strict=True)]
    assert delta_to_bytes(fedavg(updates)) == delta_to_bytes((total / 12).float())
