"""Attacks of a leader that knows the vote, when hospitals train in turn.

Each lists steps from the current model, the most harmful first. The leader submits the first one
that wins the vote. They plan one round at a time, so worse attacks may exist. Source:
docs/spec/step-limit.md.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

import torch
from torch.nn.functional import normalize

from ..data import Samples
from ..evaluation.scoring import Score
from ..models.model import ModelSpec
from ..tasks import MILLION
from ..update import l2_norm
from ..validation.step_length import shorten_step
from .objectives import score_with_gradient

Goal: TypeAlias = Literal["freeze", "block", "harm"]

_FREEZING_FACTOR: Final = 1000
_HALVINGS: Final = 14
_DESCENT_STEPS: Final = 25
_FIRST_RATE: Final = 0.15
"""The first step of a descent, as a share of its radius."""
_MOMENTUM: Final = 0.7
_TIMES_HONEST: Final = 8
"""Without a limit, the radius of a descent is at least this many honest steps."""
_MULTIPLIER_GROWTH: Final = 1.3
_MULTIPLIER_MAX: Final = 30
_BLOCKING_WEIGHT: Final = 3
"""The points of harm that `block` gives up for one more point on G."""


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class LeaderKnowledge:
    """What an attacking leader searches with."""

    spec: ModelSpec
    base: torch.Tensor
    """The current model, float32[n_params]."""
    own_set: Samples
    """The attackers' records, which stand for the patients outside G."""
    global_set: Samples
    score: Score
    score_min: int
    """The lowest score on G that is accepted, in millionths."""
    length_max: float
    """The longest change of the weights that is accepted; it may be infinite."""
    honest_length: float
    """The length of the leader's honest update."""


@dataclass(frozen=True, slots=True, eq=False)
class _Attempt:
    """A step, with the scores of its model on G and on the attackers' records."""

    step: torch.Tensor
    global_ppm: int
    own_ppm: int


def _freeze(known: LeaderKnowledge) -> list[torch.Tensor]:
    """Enlarge the model: its predictions stay, and training hardly moves it any more."""
    longest = _clip(known, (_FREEZING_FACTOR - 1) * known.base, known.length_max)
    return [longest / 2**count for count in range(_HALVINGS)]


def _block(known: LeaderKnowledge) -> list[torch.Tensor]:
    """Fit G and harm other patients, so that honest repairs fall below the best score on G."""
    attempts = _search(known, wanted_ppm=MILLION, harm_weight=3)
    attempts.sort(key=lambda each: each.own_ppm - _BLOCKING_WEIGHT * each.global_ppm)
    return [each.step for each in attempts]


def _harm(known: LeaderKnowledge) -> list[torch.Tensor]:
    """Do the most harm to other patients that leaves G just within its tolerance."""
    attempts = _search(known, wanted_ppm=known.score_min, harm_weight=1)
    attempts.sort(key=lambda each: each.own_ppm)
    return [each.step for each in attempts]


VOTE_ATTACKS: Final[Mapping[Goal, Callable[[LeaderKnowledge], list[torch.Tensor]]]] = {
    "freeze": _freeze,
    "block": _block,
    "harm": _harm,
}
"""For each goal, the function that lists steps float32[n_params]."""


def _search(known: LeaderKnowledge, *, wanted_ppm: int, harm_weight: float) -> list[_Attempt]:
    """Descend within a wide radius, and within a narrow one in case the sets L refuse the first."""
    unlimited = max(_TIMES_HONEST * known.honest_length, l2_norm(known.base))
    widest = min(known.length_max, unlimited)
    return [
        attempt
        for radius in (widest, widest / 4)
        for attempt in _descend(known, radius, wanted_ppm, harm_weight)
    ]


def _descend(
    known: LeaderKnowledge, radius: float, wanted_ppm: int, harm_weight: float
) -> Iterator[_Attempt]:
    """Projected gradient descent, with a Lagrange multiplier that holds a wanted score on G."""
    spec = known.spec
    step = torch.zeros_like(known.base)
    velocity = torch.zeros_like(known.base)
    multiplier = 1.0
    for number in range(_DESCENT_STEPS):
        model = known.base + step
        global_ppm, on_g = score_with_gradient(spec, model, known.global_set, known.score, "loss")
        own_ppm, on_own = score_with_gradient(
            spec, model, known.own_set, known.score, "smooth score"
        )
        yield _Attempt(step, global_ppm, own_ppm)
        if global_ppm < wanted_ppm:
            multiplier = min(_MULTIPLIER_MAX, multiplier * _MULTIPLIER_GROWTH)
        else:
            multiplier /= _MULTIPLIER_GROWTH
        velocity = _MOMENTUM * velocity + normalize(multiplier * on_g + harm_weight * on_own, dim=0)
        rate = _FIRST_RATE * (1 - number / _DESCENT_STEPS)
        step = _clip(known, step - rate * radius * velocity, radius)


def _clip(known: LeaderKnowledge, step: torch.Tensor, length: float) -> torch.Tensor:
    """Shorten the weights of a step to a length, and leave the running statistics unchanged."""
    return shorten_step(known.spec, step, (length, 0.0))
