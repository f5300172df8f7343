"""One screening of a cohort: each patient has a separate key, and three roles exchange bytes.

    researcher --- model under the patient's public key --> cloud
    patient ------ record, and evaluation keys -----------> cloud
    patient <----- score ---------------------------------- cloud

Evaluation keys let the cloud compute on encrypted values, but not decrypt them.

Times are processor times of this machine, which other work may share.

G is the shared validation set, and T the test set.
"""

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tclearn.config.errors import ScenarioError
from tclearn.config.rng import stream
from tclearn.crypto.homomorphic.ckks import CkksEvaluator, CkksKey
from tclearn.fl.data import Cohort, Samples
from tclearn.fl.data.dataset import Features, Labels, Rows
from tclearn.fl.evaluation.cut_off import CutOff
from tclearn.fl.models.model import ModelSpec, Weights, as_tensors, logits
from tclearn.fl.models.model_files import from_bytes, read_model_spec, without_extras
from tclearn.fl.tasks.ranking import auroc

from .encrypted import (
    ScorerShape,
    decrypt_score,
    describe_scorer,
    encrypt_model,
    encrypt_record,
    pack_model,
    screen,
)
from .knowledge import find_exposed
from .result import Arithmetic, Costs, Diagnoses, Screening
from .scorer import Scorer, build_scorer, clip_and_add_bias, scores


def screen_test_set(
    cohort: Cohort,
    file: bytes,
    cut_off: CutOff | None,
    count: int,
    seed: int,
    advance: Callable[[], None] = lambda: None,
) -> Screening:
    """Classify `count` test patients under homomorphic encryption, with the model in `file`.

    The model's polynomial approximation is fitted on G, which all members know.

    Raises:
        ScenarioError: T is empty.
        SpecError: The model is too deep or too large.
    """
    trial = _prepare_test_set(cohort, file, count, seed)
    return screen_cohort(*trial, seed, advance, cohort.class_names, cut_off)


def predict_screening(
    cohort: Cohort, file: bytes, cut_off: CutOff | None, count: int, seed: int, worst_error: float
) -> dict[str, Any]:
    """Predict the results of `screen_test_set` without encryption, under their keys in JSON.

    A result is omitted if noise of `worst_error` in the decrypted scores can change it.
    """
    spec, weights, volunteers, patients = _prepare_test_set(cohort, file, count, seed)
    scorer = build_scorer(spec, weights, volunteers, _threshold_of(cut_off))
    clear = scores(scorer, patients.features[:])
    learned, labels = _score_as_learned(spec, weights, patients), patients.labels

    def grade(decrypted: NDArray[Any]) -> dict[str, Any]:
        return _grade_scores(
            learned, clear, decrypted, labels, cohort.class_names, cut_off
        ).as_json()

    helpful_noise = np.where(labels == 1, worst_error, -worst_error)
    best, worst = grade(clear + helpful_noise), grade(clear - helpful_noise)
    keys = ["patients", "auc_learned", "cut_off"]
    if best["auc_encrypted"] == worst["auc_encrypted"]:
        keys += ["auc_encrypted"]
    if best["diagnoses"] == worst["diagnoses"]:  # so no patient can change class
        keys += ["same_class", "same_as_learned", "diagnoses"]
    exact = grade(clear)
    return {key: exact[key] for key in keys}


def _prepare_test_set(
    cohort: Cohort, file: bytes, count: int, seed: int
) -> tuple[ModelSpec, Weights, Features, Samples]:
    """The model, the records that it may be fitted on, and the patients to screen."""
    if not len(cohort.test_set):
        raise ScenarioError(
            "there is no test set T to screen; give data.test_fraction, such as 20%"
        )
    file = without_extras(file)
    spec = read_model_spec(file)
    rows, volunteers = sample_rows(len(cohort.test_set), count, seed), cohort.global_set.features[:]
    patients = Samples(cohort.test_set.features[rows], cohort.test_set.labels[rows])
    return spec, from_bytes(spec, file), volunteers, patients


def screen_cohort(
    spec: ModelSpec,
    weights: Weights,
    volunteers: Features,
    patients: Samples,
    seed: int,
    advance: Callable[[], None] = lambda: None,
    class_names: Sequence[str] = ("0", "1"),
    cut_off: CutOff | None = None,
) -> Screening:
    """Screen patients with a model that was trained in plaintext.

    Args:
        spec: The model.
        weights: Its parameters.
        volunteers: The plaintext records that the model may be fitted on, float32[n, d].
        patients: The patients to screen.
        seed: Gives the random numbers that mask the slots next to a result.
        advance: Called after each patient.
        class_names: The healthy class and the ill one.
        cut_off: A patient is classified as ill above it; without one, above a risk of one half.

    Raises:
        DataError: The patients are not made for this model.
        SpecError: The model is too deep or too large.
    """
    scorer = build_scorer(spec, weights, volunteers, _threshold_of(cut_off))
    form, costs, decrypted = describe_scorer(scorer), Costs(), list[float]()
    sees: Mapping[str, tuple[str, ...]] = {}
    rng = stream(seed, "cover")
    for record in patients.features[:]:
        score, artefacts = _screen_patient(form, scorer, record, rng, costs)
        sees = sees or _probe_roles(form, scorer, record, score, artefacts)
        decrypted.append(score)
        advance()
    for name, total in asdict(costs).items():
        setattr(costs, name, round(total / len(patients), 3))
    learned = _score_as_learned(spec, weights, patients)
    clear = scores(scorer, patients.features[:])
    graded = _grade_scores(
        learned, clear, np.array(decrypted), patients.labels, class_names, cut_off
    )
    arithmetic = _count_arithmetic(artefacts.evaluator, artefacts.score, graded.worst_error)
    return replace(graded, costs=costs, sees=sees, arithmetic=arithmetic)


def _threshold_of(cut_off: CutOff | None) -> float:
    """The score above which a patient is classified as ill."""
    return 0.0 if cut_off is None else cut_off.log_odds


def _score_as_learned(spec: ModelSpec, weights: Weights, patients: Samples) -> NDArray[Any]:
    features, _ = as_tensors(spec, patients)
    outputs = logits(weights, features)
    return (outputs[:, 1] - outputs[:, 0]).numpy()


def _grade_scores(
    learned: NDArray[Any],
    clear: NDArray[Any],
    decrypted: NDArray[Any],
    labels: Labels,
    class_names: Sequence[str],
    cut_off: CutOff | None,
) -> Screening:
    """Compare decrypted scores with the trained model's, with plaintext, and with the truth."""
    has_both_classes = len(set(labels.tolist())) > 1
    threshold = _threshold_of(cut_off)
    called_ill = decrypted > threshold
    return Screening(
        patients=len(labels),
        auc_learned=auc(learned, labels) if has_both_classes else None,
        auc_encrypted=auc(decrypted, labels) if has_both_classes else None,
        same_class=float(np.mean((clear > threshold) == called_ill)),
        same_as_learned=float(np.mean((learned > threshold) == called_ill)),
        worst_error=float(np.abs(decrypted - clear).max()),
        costs=Costs(),
        diagnoses=_diagnoses(called_ill, labels == 1, class_names),
        cut_off=None if cut_off is None else cut_off.probability,
    )


def _count_arithmetic(evaluator: CkksEvaluator, score: bytes, worst_error: float) -> Arithmetic:
    counts = evaluator.operations
    return Arithmetic(
        additions=counts["add"] + counts["sub"] + counts["add_plain"],
        multiplications=counts["multiply"] + counts["multiply_plain"],
        rotations=counts["apply_galois"],
        levels_left=evaluator.read(score).levels,
        precision_bits=max(0, -math.frexp(worst_error)[1]),
    )


def _diagnoses(
    called_ill: NDArray[np.bool_], ill: NDArray[np.bool_], class_names: Sequence[str]
) -> Diagnoses:
    return Diagnoses(
        ill=int(ill.sum()),
        missed=int((ill & ~called_ill).sum()),
        healthy=int((~ill).sum()),
        false_alarms=int((~ill & called_ill).sum()),
        classes=(class_names[0], class_names[1]),
    )


def sample_rows(patient_count: int, count: int, seed: int) -> Rows:
    """Return `count` random rows out of `patient_count`, sorted; all if there are fewer."""
    return np.sort(stream(seed, "screened").permutation(patient_count)[:count])


def auc(predicted: NDArray[Any], labels: Labels) -> float:
    """Return the area under the ROC curve; NaN if one class is missing."""
    is_ill = labels == 1
    if is_ill.all() or not is_ill.any():
        return math.nan
    return float(auroc(predicted, is_ill))


@dataclass(frozen=True, slots=True)
class _Artefacts:
    """All bytes of one patient's screening, by who made them; and the cloud's evaluator."""

    secret: bytes
    public: bytes
    evaluation: bytes
    record: bytes
    model: bytes
    score: bytes
    evaluator: CkksEvaluator


def _screen_patient(
    form: ScorerShape, scorer: Scorer, record: Features, rng: np.random.Generator, costs: Costs
) -> tuple[float, _Artefacts]:
    """Screen one patient; return the score, and all keys and ciphertexts."""
    with _timed(costs, "keys_ms"):
        key = CkksKey(form.parameters)
        public, evaluation = key.public_key(), key.evaluation_keys(form.steps)
        evaluator = CkksEvaluator(form.parameters, evaluation)
    with _timed(costs, "researcher_ms"):
        model = encrypt_model(form, scorer, public)
    with _timed(costs, "patient_ms"):
        ciphertext = encrypt_record(form, record, key)
    with _timed(costs, "cloud_ms"):
        result = screen(form, evaluator, ciphertext, model, rng)
    with _timed(costs, "patient_ms"):
        score = decrypt_score(form, key, result)
    costs.key_bytes += len(public) + evaluation.size
    costs.record_bytes += len(ciphertext)
    costs.model_bytes += len(model)
    costs.score_bytes += len(result)
    keys = evaluation.relinearisation + evaluation.rotations
    return score, _Artefacts(key.secret(), public, keys, ciphertext, model, result, evaluator)


def _probe_roles(
    form: ScorerShape, scorer: Scorer, record: Features, score: float, artefacts: _Artefacts
) -> Mapping[str, tuple[str, ...]]:
    """The values that each role can read from the bytes that it has made or received."""
    truths = {
        "record": clip_and_add_bias(record[None])[0],
        "model": pack_model(form, scorer),
        "score": np.array([score / form.scale]),
    }
    record_clear, model_clear = truths["record"].tobytes(), truths["model"].tobytes()
    patient = (artefacts.secret, record_clear, artefacts.score)
    cloud = (artefacts.evaluation, artefacts.record, artefacts.model, artefacts.score)
    roles = {
        "patient": patient,
        "researcher": (artefacts.public, model_clear),
        "cloud": cloud,
        "cloud and researcher": (*cloud, artefacts.public, model_clear),
        "cloud and patient": (*cloud, *patient),
    }
    return {
        role: tuple(
            name for name in truths if name in find_exposed(form.parameters, pieces, truths)
        )
        for role, pieces in roles.items()
    }


@contextmanager
def _timed(costs: Costs, name: str) -> Iterator[None]:
    began = time.process_time()
    yield
    setattr(costs, name, getattr(costs, name) + 1000 * (time.process_time() - began))
