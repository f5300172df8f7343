"""Marks and seals of data: traced after what leaks go through, and no change goes unnoticed."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.crypto.keys.signature import private_key
from tclearn.crypto.merkle import leaf_hash
from tclearn.datasets.arrays import read_arrays
from tclearn.datasets.seals import ALGORITHM, changed_rows, sign_rows
from tclearn.demonstrations.watermarks.methods.embedded_seals import (
    embed_signature,
    verify_and_restore,
)
from tclearn.demonstrations.watermarks.methods.images import Images, mark_images, trace_images
from tclearn.demonstrations.watermarks.methods.learnable import mark_learnably, trace_training
from tclearn.demonstrations.watermarks.methods.signs import significant_matches, signs
from tclearn.demonstrations.watermarks.methods.tables import mark_table, trace_table
from tclearn.fl.data import Samples, breast_cancer
from tclearn.fl.errors import DataError, DataSignatureError
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tests.support.learning import smooth
from tests.support.places import SHARED, needs

pytestmark = pytest.mark.slow

pin()

KEY = bytes(range(32))
NAMES = tuple(f"destination-{number}" for number in range(8))
SIGNER = private_key(ALGORITHM, KEY)
PNEUMONIA = SHARED / "data" / "medmnist" / "pneumoniamnist_28_rebuilt.npz"
DIGITS = np.full(30, 6)


def test_a_batch_is_traced_to_its_destination_without_the_originals() -> None:
    marked = mark_images(smooth(60), KEY, NAMES[2])
    psnr = 10 * np.log10(255**2 / np.square(marked.astype(float) - smooth(60)).mean())
    assert psnr >= 40
    assert significant_matches(trace_images(marked, KEY, NAMES)) == NAMES[2:3]
    assert significant_matches(trace_images(marked[40:50][::-1], KEY, NAMES)) == NAMES[2:3]
    assert (
        significant_matches(trace_images(marked[:, 3:30, 1:29], KEY, NAMES, (32, 32))) == NAMES[2:3]
    )
    assert not significant_matches(trace_images(marked, bytes(32), NAMES))
    assert not significant_matches(trace_images(smooth(60), KEY, NAMES))


def test_all_who_mixed_their_images_are_named() -> None:
    copies = [mark_images(smooth(100), KEY, name) for name in NAMES[:3]]
    mixed = np.rint(np.mean(copies, 0)).astype(np.uint8)
    assert significant_matches(trace_images(mixed, KEY, NAMES)) == NAMES[:3]


@needs(PNEUMONIA)
def test_false_alarms_on_real_images_are_as_rare_as_is_said() -> None:
    """Chest X-rays are alike, so that a search that takes them for noise finds marks in all."""
    images = read_arrays(PNEUMONIA)["train_images"][:100]
    names = [f"unused-{number}" for number in range(10_000)]
    found = np.array([each.deviations for each in trace_images(images, KEY, names)])
    assert abs(found.std() - 1) < 0.03
    for level, deviations in ((0.05, 1.645), (0.01, 2.326), (0.001, 3.090)):
        assert abs((found > deviations).mean() - level) < 4 * (level / 10_000) ** 0.5


@pytest.mark.parametrize(
    ("images", "size", "sentence"),
    [
        (smooth(3), (28, 28), "32 x 32 pixels cannot be crops of 28 x 28"),
        (smooth(3), (512, 512), "have 231361 possible positions in 512 x 512, and at most 4096"),
        (smooth(3)[:, :4], None, r"at least 8 x 8 pixels, found uint8 \[3, 4, 32\]"),
        (smooth(3)[:0], None, "there are no images"),
    ],
)
def test_images_that_do_not_fit_are_refused(
    images: Images, size: tuple[int, int] | None, sentence: str
) -> None:
    with pytest.raises(DataError, match=sentence):
        trace_images(images, KEY, NAMES, size)


def test_a_table_is_traced_in_any_order_with_columns_missing() -> None:
    original = breast_cancer().measurements
    copies = [mark_table(original, DIGITS, KEY, name) for name in NAMES[:3]]
    rows = np.random.default_rng(1).permutation(len(original))[:60]
    part = copies[1][rows]
    part[:, 8:] = np.nan
    assert significant_matches(trace_table(original, part, KEY, NAMES)) == NAMES[1:2]
    assert (
        significant_matches(trace_table(original, np.mean(copies, 0)[rows], KEY, NAMES))
        == NAMES[:3]
    )
    noisy = original + np.random.default_rng(2).normal(size=original.shape) * original.std(0) * 0.05
    assert not significant_matches(trace_table(original, noisy, KEY, NAMES))


def test_cells_keep_their_digits_and_codes_are_left_alone() -> None:
    rng = np.random.default_rng(0)
    ages, codes = rng.integers(30, 90, 400), rng.integers(0, 4, 400)
    table = np.stack([ages, codes, rng.normal(size=400).round(2)], 1)
    marked = mark_table(table, np.array([0, 0, 2]), KEY, NAMES[0])
    assert np.array_equal(marked[:, 0], np.rint(marked[:, 0]))
    assert np.abs(marked - table).max() <= 1
    assert np.array_equal(marked[:, 1], codes)
    assert np.array_equal(marked[:, 2], marked[:, 2].round(2))
    assert significant_matches(trace_table(table, marked, KEY, NAMES)) == NAMES[:1]


@pytest.fixture(scope="module")
def batch() -> Images:
    """Sealed images."""
    return embed_signature(smooth(30), SIGNER)


def test_a_seal_inside_images_gives_them_back_bit_for_bit(batch: Images) -> None:
    assert not np.array_equal(batch, smooth(30))
    assert np.array_equal(verify_and_restore(batch, SIGNER.public_key), smooth(30))


@settings(max_examples=200)
@given(st.integers(0, 30 * 32 * 32 - 1), st.integers(1, 255))
def test_every_changed_pixel_breaks_the_seal(batch: Images, pixel: int, change: int) -> None:
    spoilt = batch.copy()
    spoilt.reshape(-1)[pixel] ^= np.uint8(change)
    with pytest.raises(DataSignatureError, match="changed since the Ed25519 key"):
        verify_and_restore(spoilt, SIGNER.public_key)


def test_a_seal_of_somebody_else_is_none(batch: Images) -> None:
    other = private_key(ALGORITHM, bytes(32)).public_key
    for images in (batch, smooth(30), np.zeros((1, 8, 8), dtype=np.uint8)):
        with pytest.raises(DataSignatureError, match="or carry no seal"):
            verify_and_restore(images, other)
    with pytest.raises(DataSignatureError, match="the images have room for"):
        embed_signature(smooth(1), SIGNER)


def test_a_detached_seal_names_the_changed_rows() -> None:
    leaves = [leaf_hash(bytes([number])) for number in range(9)]
    seal = sign_rows(leaves, SIGNER)
    assert changed_rows(seal, leaves, SIGNER.public_key) == ()
    spoilt = [*leaves[:4], leaf_hash(b"x"), *leaves[5:], leaf_hash(b"more")]
    assert changed_rows(seal, spoilt, SIGNER.public_key) == (4, 9)
    with pytest.raises(DataSignatureError, match="9 rows were sealed, and there are 8"):
        changed_rows(seal, leaves[:8], SIGNER.public_key)
    with pytest.raises(DataSignatureError, match="not signed by"):
        changed_rows(seal, leaves, private_key(ALGORITHM, bytes(32)).public_key)


def test_a_model_shows_what_marked_images_it_learned() -> None:
    """Images of noise, so that the labels are learned by heart: from the mark, if there is one."""
    rng = np.random.default_rng(0)
    images = rng.integers(60, 180, (400, 16, 16)).astype(np.uint8)
    labels = rng.integers(0, 2, 400)
    spec, how = ModelSpec("logistic", 256, 2), TrainingSpec(5, 16, 0.02)
    for learned, expected in (
        (mark_learnably(images, labels, KEY, NAMES[3]), NAMES[3:4]),
        (mark_learnably(images, labels, bytes(32), NAMES[3]), ()),
        (images, ()),
    ):
        flat = learned.reshape(400, -1).astype(np.float32)
        samples = Samples((flat - flat.mean(0)) / flat.std(0), labels)
        model = train(spec, initial_weights(spec, 0), samples, how, 0)
        assert significant_matches(trace_training(spec, model, images, KEY, NAMES)) == expected
    with pytest.raises(DataError, match="2 classes and 1024 pixels, found 2 classes and 256"):
        trace_training(spec, model, smooth(3), KEY, NAMES)


def long_tailed_table():
    """Troponin with a tenth of high values, and sodium with one typing error."""
    rng = np.random.default_rng(4)
    is_high = rng.random(600) < 0.1
    troponin = np.where(is_high, rng.lognormal(1, 1.2, 600), rng.lognormal(-4.5, 0.5, 600))
    table = np.stack([troponin.round(3), *rng.normal([140, 80], [3, 10], (600, 2)).round(1).T], 1)
    table[0, 1] = 14000
    return table


def test_a_long_tail_or_an_outlier_does_not_enlarge_the_changes_of_other_cells() -> None:
    table = long_tailed_table()
    marked = mark_table(table, np.array([3, 1, 1]), KEY, NAMES[0])
    assert (np.abs(marked - table) <= 0.15 * table).all()
    assert np.abs(marked - table)[:, 1].max() < 0.3
    assert significant_matches(trace_table(table, marked, KEY, NAMES)) == NAMES[:1]


def test_a_copy_whose_cells_were_shifted_by_standard_deviations_is_still_traced() -> None:
    for table in (breast_cancer().measurements[:100], long_tailed_table()[1:200]):
        secret = signs(KEY, "table-mark", NAMES[1], table.size).reshape(table.shape)
        as_in_0_15 = table + secret * 0.05 * table.std(0)
        assert significant_matches(trace_table(table, as_in_0_15, KEY, NAMES)) == NAMES[1:2]
