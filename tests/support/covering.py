"""A covering set: few choices of settings, in which every allowed pair of settings occurs.

Whether settings may meet follows from the table of features alone. The construction is greedy, as
in Cohen et al., "The AETG system: an approach to testing based on combinatorial design", 1997.
"""

import random
from collections.abc import Mapping
from functools import cache
from itertools import combinations

from tclearn.config.constraints.features import FEATURES
from tests.support.settings import CHOICES, SETTINGS

_PROVIDED = {need for feature in FEATURES.values() for need in feature.provides}
_CHOICE_OF = {name: choice for choice, settings in CHOICES.items() for name in settings}
_TRIES = 10


@cache
def _collect(name: str, role: str) -> frozenset[str]:
    """What the features of a setting need, provide or rule out."""
    features = (FEATURES[each] for each in SETTINGS[name].features)
    return frozenset(need for feature in features for need in getattr(feature, role))


def can_complete(chosen: Mapping[str, str]) -> bool:
    """Whether some settings, by their choice, occur together in an allowed scenario."""
    needs, provided, ruled_out = (
        frozenset().union(*(_collect(name, role) for name in chosen.values()))
        for role in ("needs", "provides", "rules_out")
    )
    if needs & ruled_out:
        return False
    missing = min((needs & _PROVIDED) - provided, default=None)
    return missing is None or any(
        can_complete({**chosen, _CHOICE_OF[name]: name})
        for name in SETTINGS
        if _CHOICE_OF[name] not in chosen and missing in _collect(name, "provides")
    )


def all_pairs() -> list[tuple[str, str]]:
    """The pairs of settings of two different choices."""
    return [(a, b) for a, b in combinations(SETTINGS, 2) if _CHOICE_OF[a] != _CHOICE_OF[b]]


def by_choice(names: tuple[str, ...]) -> dict[str, str]:
    return {_CHOICE_OF[name]: name for name in names}


def allowed_pairs() -> list[tuple[str, str]]:
    return [pair for pair in all_pairs() if can_complete(by_choice(pair))]


def complete_plainly(*names: str) -> dict[str, str]:
    """Complete these settings with the first compatible setting of every other choice."""
    chosen = by_choice(names)
    for choice, settings in CHOICES.items():
        if choice not in chosen:
            fitting = (each for each in settings if can_complete(chosen | {choice: each}))
            chosen[choice] = next(fitting)
    return {choice: chosen[choice] for choice in CHOICES}


@cache
def covering_set() -> tuple[tuple[str, ...], ...]:
    """The settings of each scenario, in the order of `CHOICES`."""
    rng, missing, scenarios = random.Random(0), set(allowed_pairs()), []
    while missing:
        starts = rng.choices(sorted(missing), k=_TRIES)
        candidates = [_complete_greedily(start, missing, rng) for start in starts]
        best = max(candidates, key=lambda names: len(missing.intersection(combinations(names, 2))))
        missing.difference_update(combinations(best, 2))
        scenarios.append(best)
    return tuple(scenarios)


def _complete_greedily(start, missing, rng):
    """Add, choice by choice, the setting that makes the most missing pairs."""
    chosen = by_choice(start)

    def gain(name):
        return sum(
            (name, other) in missing or (other, name) in missing for other in chosen.values()
        )

    for choice in rng.sample([*CHOICES], len(CHOICES)):
        if choice not in chosen:
            # Of equal settings the first is taken, which is the quickest to run.
            ranked = sorted(CHOICES[choice], key=gain, reverse=True)
            chosen[choice] = next(each for each in ranked if can_complete(chosen | {choice: each}))
    return tuple(chosen[choice] for choice in CHOICES)
