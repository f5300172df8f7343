"""A policy that chooses each week's dose of a radiotherapy, and is scored by the outcome."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import numpy as np

from ..planning.dosing import WEEKS, DosePlanning
from .base import MILLION, Tallies
from .classification import Classification

if TYPE_CHECKING:
    from torch import Tensor

RETURN: Final = "return"
"""The score of a policy: the mean outcome of the patients whom it treats."""


class Dosing(Classification):
    """A model has a logit for each dose, and treats with the dose that it prefers.

    Scenarios and exported models call it a classification: the data set `dose-planning` brings this
    task with it. A patient's class is the best constant dose. Honest training never reads it, but
    splits, attacks and filters treat it like any other class.
    """

    scores = (RETURN, *Classification.scores)
    reported = RETURN
    is_policy = True

    def __reduce__(self) -> str:
        return "DOSING"  # a copy is the same object

    def score(self, name: str, tallies: Tallies) -> int | None:
        if name != RETURN:
            return super().score(name, tallies)
        return int(float(tallies[:, 0].mean()) * MILLION)


def treat(policy: Callable[["Tensor"], "Tensor"], patients: "Tensor") -> Tallies:
    """The return of each patient under the policy's preferred doses, from 0 to 1, [n, 1]."""
    import torch

    treatment = DosePlanning(patients.numpy())
    observation, _ = treatment.reset()
    returns = np.zeros(len(patients))
    for _ in range(WEEKS):
        doses = policy(torch.from_numpy(observation.astype(np.float32))).argmax(dim=1)
        observation, rewards, *_ = treatment.step(doses.numpy())
        returns += rewards
    return returns[:, None]


DOSING: Final = Dosing()
