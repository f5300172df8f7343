"""A worker's cache of coalitions, because a search returns to each seed many times.

Setting up ("founding") a coalition reads and divides the data, makes keys, and trains to find the
step limit. That can take longer than the run.
"""

from typing import TYPE_CHECKING, Final
from uuid import UUID

from tclearn.config.scenario import Scenario
from tclearn.fl.lru_cache import LruCache

from ..execution.replication import found_coalition

if TYPE_CHECKING:
    from tclearn.simulation.coalition.bootstrap import Coalition


def set_up_cached_coalition(honest: Scenario, measurement: UUID | None) -> "Coalition":
    """Set up a coalition, or return the one from an earlier call with the same `measurement` id.

    Files may change between two measurements, so those share nothing. With None, nothing is cached.
    """
    if measurement is None:
        return found_coalition(honest)
    key = measurement, honest.model_dump_json(exclude={"name"})
    return _COALITIONS.get_or_compute(key, lambda: found_coalition(honest))


def _count_bytes(coalition: "Coalition") -> int | None:
    """The size of the features and the first model; runs add a few copies of them."""
    if coalition.plan.model.net is not None or coalition.data is not None:
        return None  # modules and changing records have caches of their own
    cohort = coalition.cohort
    row_count = len(cohort.global_set) + len(cohort.test_set)
    row_count += sum(len(share.train) + len(share.local) for share in cohort.shares)
    return 4 * row_count * coalition.plan.model.input_count + len(coalition.first_model.file)


_COALITIONS: Final = LruCache(count_max=100, bytes_max=2**25, count_bytes=_count_bytes)
