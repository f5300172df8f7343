"""The part of a run's summary on the periods in which a hospital reached no quorum."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from tclearn.formatting.humanize import duration, plural

from ..stored.trace_events import read_events
from .part import Lines, StoppedRun


@dataclass(frozen=True, slots=True)
class ReadOnlyPeriod:
    """A time in which a hospital reached no quorum."""

    hospital: str
    serves: int
    """The height of the model that the hospital offered for use during the period."""
    since_us: int
    """When the hospital noticed that it reached no quorum."""
    until_us: int | None = None
    """When the hospital reached a quorum again or was restarted; None if neither happened."""


def measure_read_only(run: StoppedRun) -> tuple[ReadOnlyPeriod, ...] | None:
    """Return the read-only periods of a run; None without `protocol.read_only_after`."""
    if run.scenario.protocol.read_only_after_us is None:
        return None
    return read_only_periods(run.directory.trace)


def read_only_periods(trace: Path) -> tuple[ReadOnlyPeriod, ...]:
    """The read-only periods of all hospitals, in the order of their start."""
    periods: list[ReadOnlyPeriod] = []
    running: dict[str, int] = {}
    for line in read_events(trace, "read-only", "read-write", "recover"):
        if line["event"] == "read-only":
            running[line["at"]] = len(periods)
            periods.append(ReadOnlyPeriod(line["at"], line["serves"], line["time_us"]))
        elif (index := running.pop(line["at"], None)) is not None:
            periods[index] = replace(periods[index], until_us=line["time_us"])
    return tuple(periods)


def read_only_rows(periods: Sequence[ReadOnlyPeriod]) -> Lines:
    """Yield the line on how many hospitals were read-only, and for how long."""
    if not periods:
        yield "read-only", "never"
        return
    hospitals = plural(len({period.hospital for period in periods}), "hospital")
    parts = [f"{hospitals}, first at {duration(periods[0].since_us)}"]
    lengths = [
        period.until_us - period.since_us for period in periods if period.until_us is not None
    ]
    if lengths:
        parts.append(f"returned after at most {duration(max(lengths))}")
    if len(lengths) < len(periods):
        parts.append(f"{len(periods) - len(lengths)} did not return")
    yield "read-only", "; ".join(parts)
