"""Tunes the strength of an attack in each round, against the real aggregation rule.

The attacks are "a little is enough" (ALIE) and inner product manipulation (IPM). The aim is that of
ByzFL's `Optimal_ALittleIsEnough` and `Optimal_InnerProductManipulation`: the step that is farthest
from the honest mean. The search is greedy, so a fixed strength may do more harm over a whole run.
"""

from collections.abc import Callable, Sequence
from typing import Final

import torch

from ..errors import SpecError
from ..update import l2_norm, subtract_base
from .collusion import AttackerKnowledge

STRENGTHS: Final = (0.1, 0.25, 0.5, 1.0, 1.5, 2.0, 3.0, 5.0, 8.0, 20.0, 100.0)
"""The strengths that are tried first; they include the defaults of both attacks."""
_BISECTIONS: Final = 4


def tune_attack(
    attack: Callable[[AttackerKnowledge, float], torch.Tensor], scene: AttackerKnowledge
) -> torch.Tensor:
    """Search for an attack's most harmful strength, and return its update at that strength.

    The attack's update must be an affine function of the strength.

    Raises:
        SpecError: The colluders know only the updates.
    """
    landscape = scene.landscape
    if landscape is None:
        raise SpecError("a tuned attack needs the rules of the round")
    origin = attack(scene, 0.0)
    direction = attack(scene, 1.0) - origin
    # With FedAdam or a reference update (`proof.guide`), the step differs from the mean itself.
    honest_model = landscape.model_of_mean(scene.honest.mean(0))
    honest_step = subtract_base(landscape.spec, honest_model, landscape.base)

    def measure_distance(strength: float) -> float:
        return l2_norm(landscape.step_of(origin + strength * direction) - honest_step)

    return origin + search_strength(measure_distance) * direction


def search_strength(
    gain_at: Callable[[float], float], strengths: Sequence[float] = STRENGTHS
) -> float:
    """Return the strength with the largest gain that was found; of equal ones, the weakest.

    The ascending `strengths` are tried first, and then some between the best and the next.
    """
    gains = [gain_at(strength) for strength in strengths]
    largest = max(gains)
    index = gains.index(largest)
    best = strengths[index]
    if best == strengths[-1]:
        return best

    # The gain usually grows until a rule drops the update, so the best lies at that edge.
    too_strong = strengths[index + 1]
    for _ in range(_BISECTIONS):
        middle = (best + too_strong) / 2
        gain = gain_at(middle)
        if gain > largest:
            best = middle
            largest = gain
        else:
            too_strong = middle
    return best
