"""Computes the updates of hospitals: training, privacy, and attacks without collusion.

Small models train in one batch. Each result is bit-identical to training alone
(`fl.training.kernel`), here or in a worker.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from operator import itemgetter
from typing import Self

import numpy as np
import torch
from numpy.typing import NDArray

from tclearn.config.faults import hospital_of
from tclearn.config.rng import Secret, stream, stream_seed
from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import Value
from tclearn.fl.attacks.attack import Attack, poison_delta, poison_samples
from tclearn.fl.data import Samples
from tclearn.fl.defences.guide import to_direction
from tclearn.fl.kept_work import name_samples
from tclearn.fl.models.model import ModelSpec, flatten
from tclearn.fl.models.weight_names import name_weights
from tclearn.fl.privacy.dp import Privacy, clip_and_noise, train_privately
from tclearn.fl.training.client_momentum import add_momentum
from tclearn.fl.training.learning import learn, trains_as_batch
from tclearn.fl.training.loop_memory import LoopMemory, LoopState
from tclearn.fl.training.spec import TrainingSpec
from tclearn.fl.update import Delta, subtract_base

from ...workers import Pending, Workers
from ..attacks.colluders import join_checked_sets
from ..attacks.kept_attacks import UPDATE, keep_on_gpu
from ..attacks.training_job import TrainingJob, inform_attack
from ..combination.step_limit import fit_to_limit
from ..plan import TrainingPlan, first_weights
from ..round_numbers import RoundNumbers
from .loop_states import StatesAtHead
from .training_result import TrainingResult


@dataclass(frozen=True, slots=True, kw_only=True)
class RoundStart:
    """What the trainings of one round start from, besides each hospital's records."""

    slot: int
    number: int
    """The round, from 1."""
    base_file: bytes = field(repr=False)
    """The file of the model from which training starts."""
    base_digest: Digest
    """The SHA-256 of that file."""
    on_random_half: bool
    """Whether every hospital trains on a random half of its records."""
    states: StatesAtHead | None
    """The states of the hospitals; None if all are empty."""

    def state_of(self, instance: str) -> LoopState:
        """The state with which an instance begins."""
        return {} if self.states is None else self.states.current.get(instance, {})


@dataclass(frozen=True, slots=True, eq=False)
class UpdateMaker:
    """Trains the updates of all instances on fixed records; new records need a new maker."""

    plan: TrainingPlan
    secret: Secret = field(repr=False)
    """The source of privacy noise."""
    jobs: Mapping[str, TrainingJob]
    global_sets: Mapping[str, Samples]
    """Each instance's shared validation set G, which differs while one lags behind new records."""
    round_numbers: RoundNumbers
    workers: Workers
    scored_sets: Sequence[Samples] = ()
    """The honest hospitals' local validation sets, if they score updates; for attacks alone."""

    @property
    def is_one_batch(self) -> bool:
        """Whether one computation trains all instances."""
        has_workers = self.workers.engine is not None
        return trains_as_batch(self.plan.model, self.plan.training, has_workers=has_workers)

    def with_records(self, instance: str, samples: Samples, global_set: Samples) -> Self:
        """Return a copy in which an instance has another training set and shared validation set."""
        jobs = {**self.jobs, instance: replace(self.jobs[instance], samples=samples)}
        return replace(self, jobs=jobs, global_sets={**self.global_sets, instance: global_set})

    def list_training_with(self, instance: str) -> list[str]:
        """Return an instance and the others that train with it: those with any rows left."""
        return [name for name, job in self.jobs.items() if name == instance or len(job.samples)]

    def describe(self, this_round: RoundStart, instance: str) -> Value:
        """Return a training's cache key: all inputs that can differ within a run."""
        job = self.jobs[instance]
        # Only a user's loop reads its state while it trains; momentum is added afterwards.
        state = this_round.state_of(instance) if self.plan.training.loop else {}
        # An attack that only alters the result shares the honest training, except in a policy,
        # whose last bits depend on its batch.
        attacks = job.attacks(this_round.number)
        is_altered = self.plan.model.task.is_policy or any(each.alters_training for each in attacks)
        return [
            "training",
            instance,
            this_round.slot,
            this_round.number,
            this_round.base_digest,
            this_round.on_random_half,
            len(attacks) if is_altered else 0,
            name_samples(job.samples),
            name_samples(self.global_sets[instance]),
            name_weights(state),
        ]

    def begin(
        self, this_round: RoundStart, base: torch.Tensor, instances: Sequence[str]
    ) -> list[Pending[TrainingResult]]:
        """Begin the training of each instance, without the steps of `finish`."""
        privacy = self.plan.privacy
        if privacy is not None and privacy.level != "hospital":
            return [self._begin_private(this_round, base, name, privacy) for name in instances]
        needed = [name for name in instances if not self.discards_training(name, this_round.slot)]
        batches = [needed] if self.is_one_batch and needed else [[name] for name in needed]
        begun: dict[str, Pending[TrainingResult]] = {}
        for batch in batches:
            begun.update(zip(batch, self._begin_batch(this_round, base, batch), strict=True))

        def train_on_demand(instance: str) -> TrainingResult:
            """Run a skipped training after all: attackers may read it, or get no honest update."""
            return self._begin_batch(this_round, base, [instance])[0].result()

        return [begun.get(name) or Pending(partial(train_on_demand, name)) for name in instances]

    def _begin_batch(
        self, this_round: RoundStart, base: torch.Tensor, instances: Sequence[str]
    ) -> list[Pending[TrainingResult]]:
        """Begin one computation that trains some instances."""
        plan = self.plan
        slot = this_round.slot
        sets = [self.samples(name, slot) for name in instances]
        if this_round.on_random_half and plan.privacy is None:  # noised updates need no draw
            pairs = zip(instances, sets, strict=True)
            sets = [self._draw_half(instance, slot, samples) for instance, samples in pairs]
        seeds = [stream_seed(plan.seed, name, "train", slot) for name in instances]
        # Only a user's loop reads a state while it trains; the momentum would be copied in vain.
        states = {name: this_round.state_of(name) for name in instances if plan.training.loop}
        batch = self.workers.begin(
            _train_batch,
            plan.model,
            base,
            self._starts(slot, base, instances),
            sets,
            np.array(seeds, dtype=np.uint64),
            plan.training.for_round(this_round.number, self.global_sets[instances[0]]),
            [LoopMemory(hospital_of(name), states.get(name, {})) for name in instances],
        )
        return [batch.then(itemgetter(number)) for number in range(len(instances))]

    def _begin_private(
        self, this_round: RoundStart, base: torch.Tensor, instance: str, privacy: Privacy
    ) -> Pending[TrainingResult]:
        """Begin a training with DP-SGD."""
        weights = self.workers.begin(
            train_privately,
            self.plan.model,
            self._starts(this_round.slot, base, [instance])[0],
            self.samples(instance, this_round.slot),
            self.plan.training,
            privacy,
            self._noise(this_round, instance),
        )
        return weights.then(
            lambda trained: TrainingResult(Delta(trained - base), this_round.state_of(instance))
        )

    def finish(
        self, this_round: RoundStart, instance: str, trained: TrainingResult
    ) -> TrainingResult:
        """Apply momentum, hospital-level privacy, rules on length and attacks without collusion."""
        base_file, global_set = this_round.base_file, self.global_sets[instance]
        delta = trained.delta
        state = trained.state
        diverged = not delta.is_finite
        momentum = self.plan.training.client_momentum
        if momentum:
            state = this_round.state_of(instance)
            if not diverged:  # one diverged training must not spoil all later updates
                average, state = add_momentum(self.plan.model, delta.to_tensor(), state, momentum)
                delta = Delta(average)
        privacy = self.plan.privacy
        if privacy is not None and privacy.level == "hospital":
            delta = Delta(
                clip_and_noise(delta.to_tensor(), privacy, self._noise(this_round, instance))
            )
        delta, shortening = fit_to_limit(self.plan, base_file, delta, global_set, this_round.number)
        if (guide := self.plan.guide) is not None:
            # The attacks come after this, because a proof also allows a shorter update.
            delta = Delta(to_direction(self.plan.model, delta.to_tensor(), guide.unit))
        for number, attack in enumerate(self.jobs[instance].attacks(this_round.number)):
            seed = stream_seed(self.plan.seed, instance, "poison-delta", this_round.slot, number)
            informed = inform_attack(attack, self.plan, this_round.number, base_file, global_set)
            poison = partial(poison_delta, informed, delta.to_tensor(), seed, self.plan.model.dtype)
            if attack.own is not None:  # only a custom one can ask the model
                inputs = partial(_describe_poisoning, instance, this_round, number, delta)
                poison = partial(keep_on_gpu, self.plan.model, UPDATE, inputs, poison)
            delta = Delta(poison())
        return TrainingResult(delta, state, diverged, shortening)

    def _noise(self, this_round: RoundStart, instance: str) -> np.random.Generator:
        # New noise for every base: the difference of two updates would show what is under it.
        labels = "privacy", this_round.slot, this_round.base_digest.hex()
        return stream(self.secret, instance, *labels)

    def _starts(
        self, slot: int, base: torch.Tensor, instances: Sequence[str]
    ) -> list[torch.Tensor]:
        """Return the weights to train from: the base, or the initial ones with `stale-model`."""
        kinds = [{attack.kind for attack in self.attacks(name, slot)} for name in instances]
        if not any("stale-model" in own_kinds for own_kinds in kinds):
            return [base] * len(instances)
        first = flatten(first_weights(self.plan.seed, self.plan.model))
        return [first if "stale-model" in own_kinds else base for own_kinds in kinds]

    def samples(self, instance: str, slot: int, part: Samples | None = None) -> Samples:
        """An instance's training set in a round, or a `part` of it, with its faults applied."""
        plan = self.plan
        samples = self.jobs[instance].samples if part is None else part
        for number, attack in enumerate(self.attacks(instance, slot)):
            drawn_in = 0 if attack.relabels_same_rows else slot
            seed = stream_seed(plan.seed, instance, "poison-data", drawn_in, number)
            checked = join_checked_sets(plan, self.global_sets[instance], self.scored_sets)
            samples = poison_samples(attack, samples, plan.model, seed, checked)
        return samples

    def attacks(self, instance: str, slot: int) -> tuple[Attack, ...]:
        """The attacks of an instance in a slot."""
        return self.jobs[instance].attacks(self.round_numbers.of(slot))

    def discards_training(self, instance: str, slot: int) -> bool:
        """Whether an instance may skip training, because its attacks use only honest updates.

        Its momentum is then not updated either.
        """
        plan = self.plan
        # A loop's state is saved, shortening is recorded, and a policy's bits depend on its batch.
        if plan.training.loop or plan.step_limit or plan.model.task.is_policy:
            return False
        attacks = self.attacks(instance, slot)
        return bool(attacks) and all(attack.reads_only_honest for attack in attacks)

    def _draw_half(self, instance: str, slot: int, samples: Samples) -> Samples:
        """A random half of an instance's records, drawn anew in each round."""
        order = stream(self.plan.seed, instance, "half", slot).permutation(len(samples))
        sampled_rows = np.sort(order[: -(-len(samples) // 2)])
        return samples.take(sampled_rows)


def _train_batch(
    spec: ModelSpec,
    base: torch.Tensor,
    starts: Sequence[torch.Tensor],
    sets: Sequence[Samples],
    keys: NDArray[np.uint64],
    training: TrainingSpec,
    memories: Sequence[LoopMemory],
) -> list[TrainingResult]:
    """Call `learn`, perhaps in a worker, and return the deltas from the base.

    The `starts` are a list, because a worker is sent the base only once however often it occurs.
    """
    are_all_base = all(start is base for start in starts)
    rows = base.expand(len(starts), -1) if are_all_base else torch.stack([*starts])
    trained = learn(spec, rows, sets, keys, training, memories)
    deltas = subtract_base(spec, trained, base, out=trained)
    return [
        TrainingResult(Delta(delta), memory.state)
        for delta, memory in zip(deltas, memories, strict=True)
    ]


def _describe_poisoning(instance: str, this_round: RoundStart, number: int, delta: Delta) -> Value:
    """Return the cache key of a custom attack on a trained update."""
    return ["poisoning", instance, this_round.slot, number, this_round.base_digest, delta.digest]
