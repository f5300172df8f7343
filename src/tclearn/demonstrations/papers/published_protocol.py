"""ZKFL-PQ as published: a server checks the paper's proofs and averages the updates that pass."""

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

import numpy as np
import torch

from tclearn.config.rng import stream
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import flatten, unflatten
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.training.learning import learn
from tclearn.simulation.coalition.bootstrap import Coalition

from .published_crypto import (
    ENCRYPTED,
    PROVEN,
    Floats,
    NormProof,
    Proof,
    encrypted_mean,
    plaintext,
)

SIGMA: Final = 50
"""Standard deviation of the noise that an attacker submits."""


class Cheat(StrEnum):
    """An attacker's way to get its noise past the proof."""

    NONE = "proves its noise honestly (the paper's attacker)"
    UNCOVERED = f"spares the {PROVEN} proven parameters"
    OTHER_UPDATE = "attaches the proof of another update"
    FORGED = "guesses the 8-bit challenge"


@dataclass(frozen=True, slots=True, kw_only=True)
class Experiment:
    """The paper's experiment with one choice of its parameters."""

    rounds: int
    """Rounds of training."""
    from_round: int
    """The first round of the attack."""
    attackers: int = 1
    """The number of attackers."""
    norm_bound: float = 5.0
    """The bound on an update's norm, which the paper calls tau."""

    def attacking(self, hospital_count: int) -> range:
        """The attackers' indices: the second-last hospital, as in the paper, and earlier ones."""
        return range(hospital_count - 1 - self.attackers, hospital_count - 1)


@dataclass(slots=True)
class ServerRun:
    """The result of the published protocol."""

    test_score: int = 0
    """Accuracy on the test set T, in millionths."""
    poisoned: int = 0
    """The number of poisoned updates that were submitted."""
    detected: int = 0
    """The number of poisoned updates that the server refused."""
    honest: int = 0
    """The number of honest updates that were submitted."""
    false_alarms: int = 0
    """The number of honest updates that the server refused."""
    zeros: int = 0
    """The number of encrypted parameters of honest updates that the encoding rounds to zero."""


def run_published(coalition: Coalition, experiment: Experiment, cheat: Cheat) -> ServerRun:
    """Run the published protocol on the data, model and training of a coalition."""
    plan, sets = coalition.plan, [share.train for share in coalition.cohort.shares]
    rng, server_run = stream(plan.seed, "published"), ServerRun()
    proofs = NormProof(experiment.norm_bound, rng)
    model = flatten(from_bytes(plan.model, coalition.first_model.file))
    for number in range(1, experiment.rounds + 1):
        base, keys = model.expand(len(sets), -1), rng.integers(2**63, size=len(sets))
        trained = learn(plan.model, base, sets, keys.astype(np.uint64), plan.training)
        accepted = []
        for index, update in enumerate(torch.nan_to_num(trained - base).double().numpy()):
            if number >= experiment.from_round and index in experiment.attacking(len(sets)):
                update, proof = _poison(len(update), cheat, proofs, rng)
                valid = proofs.verify(proof)
                server_run.poisoned += 1
                server_run.detected += not valid
            else:
                valid = proofs.verify(proofs.prove(update))
                server_run.honest += 1
                server_run.false_alarms += not valid
                server_run.zeros += int((plaintext(update) == 0).sum())
            if valid:
                accepted.append(update)
        if accepted:
            mean = np.mean(accepted, axis=0)
            mean[:ENCRYPTED] = encrypted_mean(accepted, rng)
            model = model + torch.from_numpy(mean).float()
    weights = unflatten(plan.model, model)
    server_run.test_score = evaluate(plan.model, weights, coalition.cohort.test_set, "accuracy")
    return server_run


def _poison(
    length: int, cheat: Cheat, proofs: NormProof, random: np.random.Generator
) -> tuple[Floats, Proof]:
    noise = random.normal(0, SIGMA, length)
    match cheat:
        case Cheat.NONE:
            return noise, proofs.prove(noise)
        case Cheat.UNCOVERED:
            noise[:PROVEN] = 0
            return noise, proofs.prove(noise)
        case Cheat.OTHER_UPDATE:
            return noise, proofs.prove(np.zeros(length))
        case Cheat.FORGED:
            return noise, proofs.forge(noise)
