"""Trains all hospitals of a round in one batch, when the first of them asks.

Each result is bit-identical to training alone (`fl.training.kernel`). Colluders see the honest
updates here, outside of any message. This is the worst case of the literature.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np
import torch

from tclearn.config.faults import hospital_of
from tclearn.config.rng import stream, stream_seed
from tclearn.crypto.digest import Digest, sha256
from tclearn.fl.attack import Attack, collude, poison_delta, poison_samples
from tclearn.fl.data import Samples
from tclearn.fl.dp import clip_and_noise, train_privately
from tclearn.fl.learning import learn
from tclearn.fl.model import flatten, from_bytes
from tclearn.fl.training.loop_memory import LoopMemory
from tclearn.fl.update import subtract_base
from tclearn.fl.validate import AcceptanceThreshold, longest_step, min_global_score

from .colluders import ObservedRound, VoteLimits
from .loop_states import LoopStates, StatesAtHead
from .norms import Norm
from .plan import TrainingPlan, first_weights
from .poisoning import Poisoning
from .round_numbers import RoundNumbers

ROUNDS_MAX: Final = 4
"""The number of rounds that are cached: hospitals may be at different ones."""


@dataclass(frozen=True, slots=True)
class TrainingJob:
    """The training of one instance."""

    samples: Samples
    """The training set."""
    poisonings: tuple[Poisoning, ...]
    """Its attacks, with their rounds."""

    def attacks(self, number: int) -> tuple[Attack, ...]:
        """Its attacks in a round."""
        return tuple(each.attack_in(number) for each in self.poisonings if each.active(number))


@dataclass(frozen=True, slots=True)
class _Trained:
    """The results of one batch, by instance."""

    deltas: Mapping[str, torch.Tensor]
    """With all attacks applied that need no collusion."""
    memories: Mapping[str, LoopMemory]


class BatchTraining:
    """The trainings of a run."""

    def __init__(
        self,
        plan: TrainingPlan,
        jobs: Mapping[str, TrainingJob],
        rounds: RoundNumbers,
        states: LoopStates,
        *,
        together: bool,
    ) -> None:
        """Take the jobs by instance; with `together`, all train in every round."""
        self._plan = plan
        self._jobs = jobs
        self.round_numbers = rounds
        """The round of each slot."""
        self.states = states
        """What a user's loop keeps from round to round."""
        self._together = together
        self._global_sets = dict.fromkeys(jobs, plan.global_set)
        self._rounds: dict[tuple[object, ...], _Trained] = {}
        self._joint: dict[tuple[int, Digest, Attack, VoteLimits], torch.Tensor] = {}

    def restrict(self, instance: str, samples: Samples) -> None:
        """Restrict an instance to these samples from now on, after a withdrawal of consent."""
        self._jobs = {**self._jobs, instance: replace(self._jobs[instance], samples=samples)}
        self._rounds.clear()
        self._joint.clear()

    def renew(self, instance: str, samples: Samples, global_set: Samples) -> None:
        """Give an instance the training set and the G of its next round."""
        self._global_sets[instance] = global_set
        self.restrict(instance, samples)

    def without_attacks(self, instance: str) -> "BatchTraining":
        """The training of a poisoner in a round in which it does not attack."""
        job = replace(self._jobs[instance], poisonings=())
        return BatchTraining(
            self._plan, {instance: job}, self.round_numbers, self.states, together=False
        )

    def delta(
        self,
        instance: str,
        slot: int,
        base_file: bytes,
        bar: AcceptanceThreshold,
        *,
        norm: Norm | None = None,
        drawn: bool = False,
    ) -> torch.Tensor:
        """Return an instance's update of a model in a slot, float32[n_params].

        Colluders stay within `bar`, their hospital's acceptance threshold, and know the `norm` rule
        of the round. With `drawn`, every hospital trains on a random half of its records.

        Raises:
            WeightsError: The base holds no model of ours.
        """
        everybody = tuple(self._jobs) if self._together else (instance,)
        states = self.states.seen_by(instance)
        batch = self._get_or_train(slot, base_file, everybody, states, drawn=drawn)
        states.proposed[instance] = batch.memories[instance].state
        trained = batch.deltas
        shared = [each for each in self._attacks(instance, slot) if each.colludes]
        if not shared:
            return trained[instance]
        attack = shared[0]
        rules = self._plan.thresholds
        score_min = min_global_score(rules, bar) if "global" in self._plan.checks else 0
        limits = VoteLimits(score_min, longest_step(rules, bar))
        key = slot, sha256(base_file), attack, limits
        if key not in self._joint:
            _make_room(self._joint)
            allies = [each for each in everybody if attack in self._attacks(each, slot)]
            honest = [each for each in everybody if not self._attacks(each, slot)]
            counts = [len(self._jobs[each].samples) for each in (*honest, *allies)]
            base = flatten(from_bytes(self._plan.model, base_file))
            observed = ObservedRound(
                plan=self._plan,
                base=base,
                honest=_rows(trained, honest).reshape(-1, len(base)),
                own=_rows(trained, allies),
                own_set=self._jobs[allies[0]].samples,
                global_set=self._global_sets[instance],
                limits=limits,
                norm=norm,
                steps=torch.tensor([self._plan.steps_of(count) for count in counts]),
            )
            self._joint[key] = collude(attack, observed.knowledge())
        return self._joint[key]

    def _get_or_train(
        self,
        slot: int,
        base_file: bytes,
        instances: tuple[str, ...],
        states: StatesAtHead,
        *,
        drawn: bool,
    ) -> _Trained:
        key = slot, sha256(base_file), instances, drawn, states if states.current else None
        if key not in self._rounds:
            _make_room(self._rounds)
            memories = {
                each: LoopMemory(hospital_of(each), states.current.get(each, {}))
                for each in instances
            }
            deltas = self._train(slot, base_file, memories, drawn=drawn)
            self._rounds[key] = _Trained(deltas, memories)
        return self._rounds[key]

    def _train(
        self, slot: int, base_file: bytes, memories: Mapping[str, LoopMemory], *, drawn: bool
    ) -> dict[str, torch.Tensor]:
        instances = tuple(memories)
        plan, privacy = self._plan, self._plan.privacy
        base = flatten(from_bytes(plan.model, base_file))
        sets = [self.samples(each, slot) for each in instances]
        if privacy is None:
            if drawn:
                sets = [
                    self._draw_half(each, slot, one)
                    for each, one in zip(instances, sets, strict=True)
                ]
            deltas = self._compute_deltas(slot, base, memories, sets)
        else:
            # New noise for every base: the difference of two updates would show what is under it.
            labels = "privacy", slot, sha256(base_file).hex()
            chances = [stream(plan.secret, each, *labels) for each in instances]
            if privacy.level == "hospital":
                bare = self._compute_deltas(slot, base, memories, sets)
                pairs = zip(bare, chances, strict=True)
                deltas = [clip_and_noise(delta, privacy, rng) for delta, rng in pairs]
            else:
                starts = self._starts(slot, base, instances)
                deltas = [
                    train_privately(plan.model, start, samples, plan.training, privacy, rng) - base
                    for start, samples, rng in zip(starts, sets, chances, strict=True)
                ]
        return {
            instance: self._poison(instance, slot, delta)
            for instance, delta in zip(instances, deltas, strict=True)
        }

    def _compute_deltas(
        self,
        slot: int,
        base: torch.Tensor,
        memories: Mapping[str, LoopMemory],
        sets: Sequence[Samples],
    ) -> Sequence[torch.Tensor]:
        """The delta of each instance, without noise."""
        plan, instances = self._plan, tuple(memories)
        seeds = [stream_seed(plan.seed, each, "train", slot) for each in instances]
        keys, every = np.array(seeds, dtype=np.uint64), self._starts(slot, base, instances)
        training = replace(plan.training, round_number=self.round_numbers.of(slot))
        trained = learn(
            plan.model, every, sets, keys, training, plan.thresholds.score, [*memories.values()]
        )
        return list(subtract_base(plan.model, trained, base))

    def _starts(self, slot: int, base: torch.Tensor, instances: Sequence[str]) -> torch.Tensor:
        """The weights that each instance trains from: the first model's, if its own are stale."""
        kinds = [{attack.kind for attack in self._attacks(each, slot)} for each in instances]
        if not any("stale-model" in each for each in kinds):
            return base.expand(len(instances), -1)
        first = flatten(first_weights(self._plan.seed, self._plan.model))
        return torch.stack([first if "stale-model" in each else base for each in kinds])

    def samples(self, instance: str, slot: int, part: Samples | None = None) -> Samples:
        """An instance's training set in a round, or a `part` of it, with its faults applied."""
        plan, job = self._plan, self._jobs[instance]
        samples = job.samples if part is None else part
        for number, attack in enumerate(self._attacks(instance, slot)):
            seed = stream_seed(plan.seed, instance, "poison-data", slot, number)
            samples = poison_samples(attack, samples, plan.model, seed, self._global_sets[instance])
        return samples

    def _attacks(self, instance: str, slot: int) -> tuple[Attack, ...]:
        return self._jobs[instance].attacks(self.round_numbers.of(slot))

    def _draw_half(self, instance: str, slot: int, samples: Samples) -> Samples:
        """A random half of an instance's records, drawn anew in each round."""
        order = stream(self._plan.seed, instance, "half", slot).permutation(len(samples))
        chosen = np.sort(order[: -(-len(samples) // 2)])
        return samples.take(chosen)

    def _poison(self, instance: str, slot: int, delta: torch.Tensor) -> torch.Tensor:
        for number, attack in enumerate(self._attacks(instance, slot)):
            seed = stream_seed(self._plan.seed, instance, "poison-delta", slot, number)
            delta = poison_delta(attack, delta, seed)
        return delta


def _make_room(remembered: dict[Any, Any]) -> None:
    """Forget the oldest rounds."""
    while len(remembered) >= ROUNDS_MAX:
        del remembered[next(iter(remembered))]


def _rows(trained: Mapping[str, torch.Tensor], instances: Sequence[str]) -> torch.Tensor:
    """The deltas of some instances, float32[n, n_params]; float32[0] if there are none."""
    return torch.stack([trained[each] for each in instances]) if instances else torch.zeros(0)
