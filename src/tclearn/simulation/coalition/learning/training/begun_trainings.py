"""Caches recent rounds' trainings, so each is computed once, or loaded after an interruption."""

from collections.abc import Iterator, Sequence
from copy import copy
from functools import lru_cache, partial
from typing import Any, Final

from tclearn.fl.kept_work import Entry, current_store
from tclearn.fl.models.model import flatten
from tclearn.fl.models.model_files import from_bytes

from ...workers import Pending, recall_or_begin
from .summaries import Summaries, find_summary
from .training_result import TrainingResult, make_training_form
from .update_maker import RoundStart, UpdateMaker

ROUNDS_MAX: Final = 4
"""The number of rounds that are cached: hospitals may be at different ones."""


class BegunTrainings:
    """Starts the trainings of an `UpdateMaker`, and caches them until its records change."""

    def __init__(self, maker: UpdateMaker, summaries: Summaries | None) -> None:
        """Start empty; with `summaries`, only summaries of decided updates are stored."""
        self.maker = maker
        self._summaries = summaries
        spec = maker.plan.model
        self._read_base = lru_cache(1)(lambda file: flatten(from_bytes(spec, file)))
        """Reads the weights of a model once, also if the hospitals train one by one."""
        self._rounds: dict[RoundStart, dict[str, Pending[TrainingResult]]] = {}

    def with_maker(self, maker: UpdateMaker) -> BegunTrainings:
        """Return a copy with an empty cache that trains with another `maker`."""
        other = copy(self)
        other.maker, other._rounds = maker, {}
        return other

    def has_begun(self, this_round: RoundStart, instance: str) -> bool:
        """Whether an instance's training for this round is in the cache."""
        return instance in self._rounds.get(this_round, ())

    def forget(self, height: int) -> bool:
        """Free the trainings of the slots up to a height; return whether there were any."""
        decided = [key for key in self._rounds if key.slot <= height]
        for key in decided:
            del self._rounds[key]
        return bool(decided)

    def begin(
        self, this_round: RoundStart, instances: Sequence[str]
    ) -> dict[str, Pending[TrainingResult]]:
        """Return the instances' pending trainings, and start those that are not cached yet."""
        if this_round not in self._rounds:
            make_room(self._rounds)
        begun = self._rounds.setdefault(this_round, {})
        if missing := [name for name in instances if name not in begun]:
            if self._summaries is None or current_store() is None:
                trainings = self._recall_or_begin(this_round, missing)
                for name, training in zip(missing, trainings, strict=True):
                    begun[name] = training.then(partial(self.maker.finish, this_round, name))
            else:
                begun.update(self._begin_summarised(this_round, missing, self._summaries))
        return {name: begun[name] for name in instances}

    def _begin_summarised(
        self, this_round: RoundStart, instances: Sequence[str], summaries: Summaries
    ) -> Iterator[tuple[str, Pending[TrainingResult]]]:
        """Load each training's stored summary, or else start the training and summarise it."""
        new = {}
        for name in instances:
            entry = find_summary(partial(self.maker.describe, this_round, name))
            if entry.is_kept:
                # Without `_rounds`, which would otherwise live as long as the update does.
                retrain = partial(self.with_maker(self.maker)._retrain, this_round, name)
                yield name, Pending(partial(summaries.recall, entry, retrain))
            else:
                new[name] = entry
        trainings = self._recall_or_begin(this_round, list(new)) if new else []
        for (name, entry), training in zip(new.items(), trainings, strict=True):
            finished = training.then(partial(self.maker.finish, this_round, name))
            yield name, finished.then(partial(summaries.note, this_round.slot, entry, training))

    def _retrain(self, this_round: RoundStart, instance: str) -> TrainingResult:
        """Train again to recover an update of which only a summary was stored."""
        (training,) = self._recall_or_begin(this_round, [instance])
        return self.maker.finish(this_round, instance, training.result())

    def _recall_or_begin(
        self, this_round: RoundStart, instances: Sequence[str]
    ) -> list[Pending[TrainingResult]]:
        """Load the trainings that an interrupted run or an audit has stored, and start the rest."""
        spec = self.maker.plan.model
        form = make_training_form(spec)
        store = self.maker.workers.trainings
        entries = {
            name: Entry(form, partial(self.maker.describe, this_round, name), store)
            for name in instances
        }
        new = [name for name, entry in entries.items() if not entry.is_kept]
        if new and spec.task.is_policy:
            new = list(instances)  # the last bits of a policy depend on its batch
        base = self._read_base(this_round.base_file)
        begun = dict(zip(new, self.maker.begin(this_round, base, new), strict=True))
        return [
            recall_or_begin(entry, partial(begun.__getitem__, name))
            for name, entry in entries.items()
        ]


def make_room(remembered: dict[Any, Any]) -> None:
    """Evict a cache's oldest rounds until it has room for one more."""
    while len(remembered) >= ROUNDS_MAX:
        del remembered[next(iter(remembered))]
