"""The description of a cell that a worker receives, and the seeds of its replications."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from tclearn.config.rng import stream_seed
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId

from .corruption import CorruptionSection
from .incentives import IncentivesSection
from .measures import Fidelity
from .placement import Placement
from .random_faults import RandomFaultModel, group_hospitals


@dataclass(frozen=True, slots=True)
class Task:
    """The inputs of the replications of one cell."""

    fidelity: Fidelity
    """Agreement alone, or everything."""
    scenario: Scenario
    """Without the hospitals that are made faulty; its seed is replaced."""
    seed: int
    """Of the study."""
    fault: Mapping[str, Any] | None = None
    """The fault of each faulty hospital, without its name."""
    faulty: int = 0
    """The number of faulty hospitals."""
    placement: Placement = "last"
    """How the faulty hospitals are chosen."""
    good_ppm: int = 1_000_000
    """How likely an honest hospital accepts a good candidate, where nothing is trained."""
    poisoned_ppm: int = 0
    """How likely it accepts a poisoned one."""
    adversaries: tuple[str, ...] = ()
    """The adversaries, which take turns from replication to replication."""
    judged: bool = True
    """Whether verdicts justify the values if nothing is trained; else they are justified at once.
    """
    chance: RandomFaultModel | None = None
    """The model of random faults, if their number is not fixed."""
    code: Mapping[str, bytes] = field(default_factory=dict)
    """The files of Python that users wrote for it, by path: what the study's identity is of."""
    spare_timeouts: int | None = None
    """Of a deadline in timeouts; None if the scenario's time limit applies."""
    by: str | None = None
    """The tag whose groups `faulty` counts; None if it counts hospitals."""
    corruption: CorruptionSection | None = None
    """The pace at which the hospitals of a split are corrupted; None if all are from the start."""
    incentives: IncentivesSection | None = None
    """The utilities by which a fork is priced."""
    budget: int = 0
    """The number of attacks of the adversaries, which sizes the guided search."""

    @property
    def groups(self) -> Sequence[tuple[NodeId, ...]]:
        """The hospitals that are faulty together; without `by`, each is a group."""
        return group_hospitals(self.scenario.hospitals, self.scenario.tags, self.by)


def replication_seed(seed: int, index: int) -> int:
    """Return the seed of a replication of a study."""
    return stream_seed(seed, "replica", index)
