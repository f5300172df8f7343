"""Screening: the patient is told what the model says, and nobody else reads it."""

import numpy as np
import pytest

from tclearn.crypto.homomorphic.ckks import CkksEvaluator, CkksKey
from tclearn.demonstrations.screening.vault.scoring import PARAMETERS
from tclearn.fl.data import Samples
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import ModelSpec, as_tensors, initial_weights, logits
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.simulation.screening.encrypted import (
    LINEAR,
    SQUARES,
    decrypt_score,
    describe_scorer,
    encrypt_model,
    encrypt_record,
    pack_model,
    screen,
)
from tclearn.simulation.screening.knowledge import find_exposed
from tclearn.simulation.screening.scorer import (
    LIMIT,
    Scorer,
    build_scorer,
    clip_and_add_bias,
    scores,
)

pin()
CHANCE = np.random.default_rng(5)
FEATURES = CHANCE.normal(size=(300, 9)).astype(np.float32)
LABELS = (FEATURES[:, 0] + 0.5 * FEATURES[:, 1] ** 2 > 0.3).astype(np.int64)


def scorer(*hidden: int) -> Scorer:
    spec = ModelSpec("mlp" if hidden else "logistic", 9, 2, hidden)
    samples, training = Samples(FEATURES, LABELS), TrainingSpec(10, 16, 0.1)
    weights = train(spec, initial_weights(spec, 0), samples, training, 0)
    found = build_scorer(spec, weights, FEATURES)
    outputs = logits(weights, as_tensors(spec, samples)[0]).numpy()
    clear = outputs[:, 1] - outputs[:, 0]
    agree = np.mean((clear > 0) == (scores(found, FEATURES) > 0))
    assert agree >= (0.95 if hidden else 1)
    return found


@pytest.mark.slow
@pytest.mark.parametrize("hidden", [(), (12,)])
def test_what_the_patient_opens_is_what_the_model_says(hidden: tuple[int, ...]) -> None:
    model = scorer(*hidden)
    form = describe_scorer(model)
    key = CkksKey(form.parameters)
    evaluator = CkksEvaluator(form.parameters, key.evaluation_keys(form.steps))
    sealed = encrypt_model(form, model, key.public_key())
    extreme = np.full((1, 9), 1e6, dtype=np.float32)  # cut to the limit, and no overflow
    for record in (*FEATURES[:2], extreme[0]):
        result = screen(form, evaluator, encrypt_record(form, record, key), sealed, CHANCE)
        expected = float(scores(model, record[None])[0])
        assert decrypt_score(form, key, result) == pytest.approx(expected, abs=0.01, rel=1e-3)
    beside = key.decrypt(result)[1:]
    assert np.abs(beside).mean() > 2.0 ** (form.parameters.integer_bits - 4)
    # A wrong key gives a random number, which now and then lies near the score.
    guesses = [decrypt_score(form, CkksKey(form.parameters), result) for _ in range(5)]
    assert np.median([abs(guess - expected) for guess in guesses]) > 1


@pytest.mark.parametrize("parameters", [LINEAR, SQUARES, PARAMETERS])
def test_the_modulus_is_within_the_guidelines_for_128_bits(parameters) -> None:
    """ePrint 2024/463, ternary secrets against a classical attacker."""
    assert sum(parameters.prime_bits) <= {4096: 106, 8192: 214}[parameters.degree]


def test_a_model_that_is_too_deep_or_wide_is_refused_with_what_it_needs() -> None:
    spec = ModelSpec("mlp", 9, 2, (4, 4))
    with pytest.raises(
        SpecError, match="2 hidden layers needs 4 levels of encrypted multiplication"
    ):
        build_scorer(spec, initial_weights(spec, 0), FEATURES)
    spec = ModelSpec("logistic", 9, 3)
    with pytest.raises(SpecError, match="2 classes, and the model has 3"):
        build_scorer(spec, initial_weights(spec, 0), FEATURES)
    with pytest.raises(SpecError, match="needs 8192 numbers in a ciphertext, and it holds 4096"):
        describe_scorer(Scorer(np.ones((200, 10)), np.ones((3, 10))))


def test_no_record_overflows_a_result() -> None:
    rows = CHANCE.normal(size=(40, 10)) * 50
    for large in (Scorer(rows[:1]), Scorer(rows, rows)):
        form = describe_scorer(large)
        bound = 2.0 ** (form.parameters.integer_bits - 1)
        worst = (np.sign(rows[0, :-1])[None] * LIMIT).astype(np.float32)
        assert (
            np.square(clip_and_add_bias(worst) @ rows.T).sum() / form.scale < bound
            or not form.unit_count
        )
        assert abs(clip_and_add_bias(worst) @ rows[0])[0] / form.scale < bound


def test_who_reads_what_is_found_by_trying() -> None:
    """A cloud that was handed the key or a record in clear would be found out."""
    model, record = scorer(), FEATURES[0]
    form = describe_scorer(model)
    key = CkksKey(form.parameters)
    sealed = (encrypt_record(form, record, key), encrypt_model(form, model, key.public_key()))
    truths = {"record": clip_and_add_bias(record[None])[0], "model": pack_model(form, model)}
    assert find_exposed(form.parameters, sealed, truths) == frozenset()
    assert find_exposed(form.parameters, (*sealed, key.public_key()), truths) == frozenset()
    assert find_exposed(form.parameters, (*sealed, key.secret()), truths) == {"record", "model"}
    assert find_exposed(form.parameters, (*sealed, b"x" + truths["record"].tobytes()), truths) == {
        "record"
    }
