"""Vaults over years: people add visits, and each year's model runs on all visits so far.

A *vault* holds one person's encrypted visits in the cloud; see `vault/`.
"""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.crypto.homomorphic.ckks import CkksKey
from tclearn.fl.data import Samples
from tclearn.fl.data.dataset import Features
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.spec import TrainingSpec
from tclearn.simulation.screening.knowledge import find_exposed
from tclearn.simulation.screening.scorer import (
    Floats,
    Scorer,
    build_scorer,
    clip_and_add_bias,
    scores,
)

from .people import ScreeningCohort
from .vault.files import ModelFile, ResultFile, SecretKeyFile, read, to_bytes
from .vault.owner import VaultOwner, Visit, create_vault
from .vault.scoring import ONE, PARAMETERS, Term, encrypt_weights, plaintexts
from .vault.store import Vault

TRAINING: Final = TrainingSpec(epochs=20, batch_size=16, learning_rate=0.05)
PERSONS: Final = 3
"""The number of people whose vaults a trial keeps."""


@dataclass(frozen=True, slots=True)
class VaultTrial:
    """The result of keeping vaults over the years."""

    persons: int
    """The number of people whose vaults were kept."""
    models: int
    """The number of models, one for each year."""
    results: int
    """The number of decrypted scores: each model scores all visits so far."""
    same_class: float
    """The share of the decrypted scores that give the same class as the model in plaintext."""
    worst_error: float
    """The largest difference between a score and the same arithmetic in plaintext."""
    screening_ms: float
    """Processor time to apply a model to all visits of one person."""
    visit_bytes: int
    """The size of one encrypted visit."""
    model_bytes: int
    """The size of one encrypted model."""
    cloud_reads: tuple[str, ...]
    """The values of the first person that the cloud can read, found by trial."""
    backup_opens: bool
    """Whether the backup of the first person's key opens the last result."""
    opens_without_key: bool
    """Whether another key opens the last result, as if the owner's key were lost or destroyed."""


def run_vault_trial(people: ScreeningCohort, directory: Path, seed: int) -> VaultTrial | None:
    """Keep the vaults of some people with several visits; None if there are no such people.

    Args:
        people: The cohort.
        directory: An empty directory for the vaults.
        seed: Orders the training.
    """
    names, counts = np.unique(people.persons, return_counts=True)
    vault_owners = names[counts > 1][:PERSONS]
    if not len(vault_owners):
        return None
    models = [_train_model(people, year, seed) for year in range(int(counts.max()))]
    histories = []
    for person in vault_owners:
        visits = people.screened.features[people.persons == person]
        histories.append(_keep_vault(visits, models, directory / str(person)))
    years = [year for history in histories for year in history.years]
    decrypted = np.concatenate([year.decrypted for year in years])
    clear = np.concatenate([year.clear for year in years])
    first = histories[0]
    return VaultTrial(
        persons=len(histories),
        models=len(models),
        results=len(decrypted),
        same_class=float(np.mean((decrypted > 0) == (clear > 0))),
        worst_error=float(np.abs(decrypted - clear).max()),
        screening_ms=round(sum(year.spent_ms for year in years) / len(years), 1),
        visit_bytes=first.vault.path_of(1).stat().st_size,
        model_bytes=len(to_bytes(years[0].model)),
        cloud_reads=tuple(sorted(_cloud_reads(first, models[len(first.years) - 1]))),
        backup_opens=_opens(first, CkksKey(PARAMETERS, read(SecretKeyFile, first.key).secret)),
        opens_without_key=_opens(first, CkksKey(PARAMETERS)),
    )


@dataclass(frozen=True, slots=True, eq=False)
class _Year:
    """One year of a vault trial, in which a visit is added and a new model scores all visits."""

    model: ModelFile
    result: ResultFile
    decrypted: Floats
    """The decrypted scores."""
    clear: Floats
    """The scores as computed in plaintext."""
    spent_ms: float
    """The processor time of the cloud."""


@dataclass(frozen=True, slots=True, eq=False)
class _VaultHistory:
    """The vault of one person after all visits."""

    vault: Vault
    key: Path
    visits: Features
    years: tuple[_Year, ...]


def _keep_vault(visits: Features, models: Sequence[Scorer], folder: Path) -> _VaultHistory:
    key = folder.with_suffix(".key")
    vault = create_vault(folder, key)
    owner, public = VaultOwner(key), vault.public_key
    years = []
    for number, (values, scorer) in enumerate(zip(clip_and_add_bias(visits), models, strict=False)):
        owner.add(vault, Visit({}, _terms(values)))
        weights = encrypt_weights(_terms(scorer.plus[0]), public.encryption)
        model = ModelFile(public.owner, "ill", weights)
        began = time.process_time()
        result = vault.screen(model)
        spent_ms = 1000 * (time.process_time() - began)
        decrypted, clear = np.array(owner.log_odds(result)), scores(scorer, visits[: number + 1])
        years.append(_Year(model, result, decrypted, clear, spent_ms))
    return _VaultHistory(vault, key, visits, tuple(years))


def _terms(numbers: Floats) -> dict[Term, float]:
    """Name prepared features, or their weights, by position; the constant is the last."""
    *features, constant = numbers.tolist()
    return {ONE: constant} | {
        Term("value", str(at)): feature for at, feature in enumerate(features)
    }


def _cloud_reads(history: _VaultHistory, model: Scorer) -> frozenset[str]:
    """Return which of "record", "model" and "score" the cloud can read for one person."""
    last, public = history.years[-1], history.vault.public_key
    cloud_bytes = [public.encryption, public.relinearisation, last.result.scores]
    cloud_bytes += dict(last.model.weights).values()
    cloud_bytes += [piece for visit in history.vault.visits() for _, piece in visit.terms]
    value, weight = plaintexts(clip_and_add_bias(history.visits)[0, 0], model.plus[0, 0])
    truths = {"record": np.array([value]), "model": np.array([weight]), "score": last.clear}
    return find_exposed(PARAMETERS, cloud_bytes, truths)


def _opens(history: _VaultHistory, key: CkksKey) -> bool:
    """Whether a key opens the last result."""
    last = history.years[-1]
    return bool(
        np.allclose(
            key.decrypt(last.result.scores)[: len(last.decrypted)], last.decrypted, atol=0.01
        )
    )


def _train_model(people: ScreeningCohort, year: int, seed: int) -> Scorer:
    """The model of a year: it has learned from the visits of volunteers up to then."""
    so_far = people.volunteer_visits <= year
    samples = Samples(people.volunteers.features[so_far], people.volunteers.labels[so_far])
    spec = ModelSpec("logistic", samples.features.shape[1], 2)
    weights = train(spec, initial_weights(spec, seed), samples, TRAINING, seed + year)
    return build_scorer(spec, weights, samples.features[:])
