"""Caches each hospital's updates for the slots that it has not finished, across crashes.

After a crash, a hospital asks for its update again, and must get the one that it signed. Training
on a GPU may give other bits the next time, so the update is kept, as on that hospital's disk. The
caches of `BatchTraining` can't promise this, because they follow the hospitals that are ahead.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass

from tclearn.fl.data import Samples
from tclearn.fl.kept_work import name_samples

from ...workers import Pending
from .training_result import TrainingResult


@dataclass(frozen=True, slots=True)
class Request:
    """All inputs of one instance's update."""

    slot: int
    settings: object
    """The inputs other than records; they are compared with `==`."""
    sets: tuple[Samples, ...]
    """The records, which a hospital loads anew after a crash."""

    def repeats(self, other: "Request") -> bool:
        """Whether another request has the same inputs, and so asks for the same update."""
        if (self.slot, self.settings) != (other.slot, other.settings):
            return False
        pairs = zip(self.sets, other.sets, strict=True)
        return all(new is old or name_samples(new) == name_samples(old) for new, old in pairs)


class OpenUpdates:
    """A cache of each instance's pending updates, by their inputs."""

    def __init__(self) -> None:
        self._begun: dict[str, list[tuple[Request, Pending[TrainingResult]]]] = defaultdict(list)

    def begin_once(
        self, instance: str, request: Request, begin: Callable[[], Pending[TrainingResult]]
    ) -> Pending[TrainingResult]:
        """Begin an update, unless the instance has begun the same one."""
        for earlier, update in self._begun[instance]:
            if request.repeats(earlier):
                return update
        update = begin()
        self._begun[instance].append((request, update))
        return update

    def forget(self, instance: str, height: int) -> None:
        """Free an instance's updates of the slots up to a height."""
        begun = self._begun[instance]
        begun[:] = [(request, update) for request, update in begun if request.slot > height]
