"""Coalitions in which all hospitals have the same flat quorum set."""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np
import numpy.typing as npt

from tclearn.config.faults import hospital_of
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId

from .trial import Trial

KEPT_MAX = 256
"""The number of statement sizes and coalitions cached for the next replication."""

Numbers = npt.NDArray[np.int64]
"""Indices of hospitals in the order of their names."""


@dataclass(frozen=True, slots=True)
class FlatCoalition:
    """Hospitals under one flat quorum set."""

    names: tuple[NodeId, ...]
    """The hospitals, sorted: the first one leads slot 1, and view 0 of PBFT."""
    threshold: int
    """The size of a quorum."""
    blocking: int
    """The size of a blocking set."""
    validators: Numbers
    """The hospitals that count, ascending."""
    authority: int
    """The deciding hospital under the protocol `authority`."""


def flat_coalition(trial: Trial) -> FlatCoalition | None:
    """The coalition, if all hospitals share one satisfiable flat quorum set."""
    sets = iter(trial.quorum_sets.values())
    first = next(sets)
    if first.inner_sets or any(each is not first and each != first for each in sets):
        return None
    names = trial.hospitals
    return _flat(first, names, trial.authority or names[0])


@lru_cache(KEPT_MAX)
def _flat(
    quorum_set: QuorumSet, names: tuple[NodeId, ...], authority: NodeId
) -> FlatCoalition | None:
    counted = set(quorum_set.validators)
    numbers = [number for number, name in enumerate(names) if name in counted]
    # Sizes are computed from the length of a name, so each character must be one byte.
    unfit = any(not name.isascii() or hospital_of(name) != name for name in names)
    satisfiable = 1 <= quorum_set.threshold <= len(numbers)
    if unfit or not satisfiable or len(counted) < quorum_set.entry_count:
        return None
    if authority not in names:
        return None
    blocking = quorum_set.entry_count - quorum_set.threshold + 1
    validators = np.array(numbers, np.int64)
    return FlatCoalition(names, quorum_set.threshold, blocking, validators, names.index(authority))
