"""The partitions and crashes of a scenario, as shaded bands in charts."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from tclearn.config.faults import Crash, Partition
from tclearn.config.scenario import Scenario

from .chart import Band

if TYPE_CHECKING:
    import pandas as pd

BANDS_MAX: Final = 6
"""The most bands in one chart: more would hide each other."""


def bands(scenario: Scenario, rounds: "pd.DataFrame") -> tuple[Band, ...]:
    """Return a scenario's partitions and crashes as shaded bands on an axis of heights."""
    heights = [0, *(int(value) for value in rounds["height"])]
    times = [0, *(int(value) for value in rounds["decided_us"])]
    return tuple(
        Band(name, _place(start, heights, times), _place(end, heights, times))
        for name, start, end in list(_spans(scenario))[:BANDS_MAX]
        if start < times[-1]
    )


def _spans(scenario: Scenario) -> Iterator[tuple[str, int, int | None]]:
    for fault in scenario.faults:
        match fault:
            case Partition(from_round=None):
                yield (
                    f"partition into {len(fault.groups)} groups",
                    fault.start_us,
                    fault.heal_us,
                )
            case Crash():
                yield f"{fault.hospital} down", fault.at_us, fault.recover_us
            case _:
                pass  # lasts for whole rounds, or for the run


def _place(time_us: int | None, heights: Sequence[int], times: Sequence[int]) -> float:
    """The position of a time on the axis of heights, by interpolation."""
    if time_us is None or time_us >= times[-1]:
        return heights[-1]
    after = next(index for index, decided_us in enumerate(times) if decided_us > time_us)
    share = (time_us - times[after - 1]) / (times[after] - times[after - 1])
    return heights[after - 1] + share * (heights[after] - heights[after - 1])
