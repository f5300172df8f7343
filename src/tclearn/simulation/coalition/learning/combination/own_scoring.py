"""Adapts a user's `score`, by which a hospital judges the updates of a round for the rules.

    score(updates, patients, round, ...)   float32[n, d] to n numbers, or to one for all

`patients` is the scorer's local validation set, and `round` a `ScoringRound`. Further parameters
take `combination.arguments`. The function must be deterministic, or no audit could repeat it.
"""

import math
from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, replace
from numbers import Real
from typing import Any, Final

import torch

from tclearn.config.user_code.plugins import Plugin, load_plugin
from tclearn.fl.aggregation.chain import RoundFacts
from tclearn.fl.data import Samples, Share
from tclearn.fl.models.model import copy_tensors

from ..plugins import call_without_rng, list_keywords, to_tensor
from .own_rules import UpdatesRound
from .round_copies import copy_module, copy_rule_state

_USAGE: Final = (
    "expected a function of updates, patients and round, and optionally of the keys of "
    "combination.arguments"
)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class ScoringRound(UpdatesRound):
    """The `round` argument of `score`."""

    _training_set: Samples
    hospital: str
    """The scorer."""
    state: dict[str, torch.Tensor]
    """A copy of the state that the rules have stored with the current model."""

    @property
    def model(self) -> torch.nn.Module:
        """A new copy of a training loop's module, in evaluation mode and the unit of `predict`."""
        return copy_module(self._spec, self.weights)

    @property
    def training_set(self) -> tuple[torch.Tensor, torch.Tensor]:
        """Copies of the features and the targets of the scorer's unpoisoned training set."""
        return copy_tensors(self._spec, self._training_set)


@dataclass(frozen=True, slots=True, eq=False)
class Scoring:
    """One hospital's instance of a user's `score`."""

    function: Plugin
    """The function, with the arguments that it takes."""
    parameters: frozenset[str]
    """The names that `combination.arguments` may give it."""

    def __call__(
        self,
        updates: torch.Tensor,
        share: Share,
        facts: RoundFacts,
        *,
        authors: tuple[str, ...],
        hospital: str,
    ) -> torch.Tensor:
        """The score of each update, float32[n]."""
        public = facts.spec, facts.base, facts.global_set, facts.number, math.inf
        this_round = ScoringRound(
            *public,
            authors=authors,
            seed=facts.seed,
            hospital=hospital,
            state=copy_rule_state(facts.notes),
            _training_set=share.train,
        )
        copies = copy_tensors(facts.spec, share.local)
        result = call_without_rng(self.function, facts.seed, updates.clone(), copies, this_round)
        is_single = isinstance(result, Real) or getattr(result, "ndim", 1) == 0
        shape = () if is_single else (len(updates),)
        return to_tensor(result, shape, self.function).expand(len(updates))


def load_scoring(name: str, arguments: Mapping[str, Any]) -> Scoring:
    """A new instance of the `score` in a user's file.

    Raises:
        PluginError: The file has none, or it cannot be called with the scenario's arguments.
    """
    function = load_plugin(name, "score", fresh=True)
    signature = function.read_signature()
    parameters = list_keywords(signature, arguments, positional_count=3)
    given = {key: value for key, value in arguments.items() if key in parameters}
    try:
        signature.bind("updates", "patients", "round", **given)
    except TypeError as error:
        function.fail(f"{function.name}({', '.join(signature.parameters)}): {error}; {_USAGE}")
    bound = replace(function, made=lambda *inputs: function.made(*inputs, **deepcopy(given)))
    return Scoring(bound, parameters)
