"""Gradient inversion on an observer's decrypted data, scored against the real patients."""

from dataclasses import dataclass
from math import hypot

import torch

from tclearn.config.errors import ScenarioError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.privacy.inversion import (
    class_mean_correlation,
    mean_interval,
    reconstruct_inputs,
    reconstruction_correlation,
)
from tclearn.simulation.runs.reading.inputs import RunInputs

from .knowledge import Knowledge


@dataclass(frozen=True, slots=True, kw_only=True)
class Reconstruction:
    """Mean correlations between the features of a patient and an observer's best guess."""

    patients: int
    """Training records of other hospitals behind the updates, sums and models that it has."""
    attack: float
    """With the nearest of the rows that inversion reveals."""
    class_mean: float
    """With the mean of the patient's class on G, which every member knows."""
    gain: tuple[float, float, float]
    """The difference of the two, and its 95 % confidence interval over patients."""
    held_out: float | None
    """The same attack scored on T, whose patients are in no update; None without T."""
    above_chance: tuple[float, float, float] | None = None
    """The attack minus that chance level, and its 95 % confidence interval; None without T."""


def check_invertible(inputs: RunInputs) -> None:
    """Check that the attack applies to a run.

    Raises:
        ScenarioError: Its model is no classifier with a dense first layer.
    """
    scenario = inputs.scenario
    kind = "a dosing policy" if scenario.learns_policy else scenario.model.kind
    if kind not in ("mlp", "logistic"):
        raise ScenarioError(f"--patients: expected a classifier 'mlp' or 'logistic', found {kind}")


def reconstruct(knowledge: Knowledge, inputs: RunInputs) -> Reconstruction | None:
    """Invert all that an observer has recovered of other hospitals; None if it has nothing."""
    spec, cohort = inputs.coalition.plan.model, inputs.coalition.cohort
    shares = dict(zip(inputs.scenario.hospitals, cohort.shares, strict=True))
    nearest, control = dict[NodeId, torch.Tensor](), dict[NodeId, torch.Tensor]()
    for authors, change in knowledge.changes(spec, inputs.scenario.training.client_momentum):
        rows = reconstruct_inputs(spec, change)
        for author in sorted(authors - knowledge.own) if len(rows) else ():
            for best, samples in ((nearest, shares[author].train), (control, cohort.test_set)):
                if len(samples):
                    correlation = reconstruction_correlation(spec, rows, samples)
                    best[author] = torch.maximum(best.get(author, correlation), correlation)
    if not nearest:
        return None
    attack = torch.cat(list(nearest.values()))
    public = torch.cat(
        [class_mean_correlation(spec, cohort.global_set, shares[n].train) for n in nearest]
    )
    # Each patient of T meets the reconstructions of every author, as often as its records do.
    weighted = [control[author] * len(nearest[author]) / len(attack) for author in control]
    chance = torch.stack(weighted).sum(dim=0) if control else None
    return Reconstruction(
        patients=len(attack),
        attack=float(attack.mean()),
        class_mean=float(public.mean()),
        gain=mean_interval(attack - public),
        held_out=None if chance is None else float(chance.mean()),
        above_chance=None if chance is None else _subtract_means(attack, chance),
    )


def _subtract_means(values: torch.Tensor, others: torch.Tensor) -> tuple[float, float, float]:
    """The difference of the means of independent samples, with its 95 % confidence interval."""
    (mean, _, high), (other, _, other_high) = mean_interval(values), mean_interval(others)
    margin = hypot(high - mean, other_high - other)
    return mean - other, mean - other - margin, mean - other + margin
