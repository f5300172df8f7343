"""A worker's cache of founded coalitions, because a search returns to each seed many times.

A founding reads and divides the data, makes keys, and trains for the step limit. That can take
longer than the run.
"""

from typing import TYPE_CHECKING, Final
from uuid import UUID

from tclearn.config.scenario import Scenario

from ..execution.replication import found_coalition

if TYPE_CHECKING:
    from tclearn.simulation.coalition.bootstrap import Coalition

COALITIONS_MAX: Final = 100
BYTES_MAX: Final = 2**25
"""Of the features and first models of all kept coalitions; runs add a few copies of them."""

_KEPT: Final[dict[tuple[UUID, str], "Coalition"]] = {}
"""By measurement and scenario, the least recently used first."""


def found_once(honest: Scenario, measurement: UUID | None) -> "Coalition":
    """Found a coalition, or return the one of an earlier call in the same `measurement`.

    Files may change between two measurements, so those share nothing. None keeps nothing.
    """
    if measurement is None:
        return found_coalition(honest)
    key = measurement, honest.model_dump_json(exclude={"name"})
    coalition = _KEPT.pop(key, None) or found_coalition(honest)
    # Modules and changing records have caches of their own, whose size is not known here.
    if coalition.plan.model.net is None and coalition.data is None:
        _KEPT[key] = coalition
    while len(_KEPT) > COALITIONS_MAX or sum(map(_count_bytes, _KEPT.values())) > BYTES_MAX:
        del _KEPT[next(iter(_KEPT))]
    return coalition


def _count_bytes(coalition: "Coalition") -> int:
    cohort = coalition.cohort
    row_count = len(cohort.global_set) + len(cohort.test_set)
    row_count += sum(len(share.train) + len(share.local) for share in cohort.shares)
    return 4 * row_count * coalition.plan.model.input_count + len(coalition.first_model.file)
