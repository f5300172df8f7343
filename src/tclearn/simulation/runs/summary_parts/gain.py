"""The part of a run's summary that says who gains by joining the coalition."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, Literal

from tclearn.formatting.humanize import percent
from tclearn.formatting.parts import Table

from .part import Lines

_HEADINGS: Final = {
    "constant": "constant",
    "own": "own",
    "own_with_global": "own + public",
    "coalition": "coalition",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class GainRow:
    """The coalition's model against a hospital's own on the same patients, in millionths."""

    site: str | None
    """None for all sites together, or for all of T."""
    row_count: int | None
    """None with arrivals or withdrawals, which it would reveal."""
    scores: Mapping[str, int | None]
    """Of `own`, `own_with_global`, the `coalition` and, at sites, a `constant`."""
    gain: int | None
    """The coalition's lead over the better own model; None if these rows define no score."""
    interval: tuple[int, int] | None
    """Its paired 95 % interval; None if the patients are too few."""
    answer: Literal["gains", "loses", "cannot tell"]
    """What the interval allows to say."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Gain:
    """What the hospitals gain by the coalition."""

    metric: str
    total: GainRow
    """The mean over the sites by their rows or, without sites, the result on all of T."""
    sites: tuple[GainRow, ...]
    """Each site on its own test patients; empty unless the hospitals are the data's sites."""
    hospital_count: int
    trained_counts: Mapping[str, int]
    """How many of the hospitals have trained the models `own` and `own_with_global`."""


def describe_gain(gain: Gain) -> str:
    """Say in one clause whether a hospital gains, against which model, and on whose patients."""
    total = gain.total
    if total.gain is None:
        return f"cannot tell: no site has enough test patients for the {gain.metric}"
    rival = max(("own_with_global", "own"), key=lambda key: total.scores.get(key) or 0)
    subject = "site" if gain.sites else "hospital"
    answer = total.answer if total.answer == "cannot tell" else f"a {subject} {total.answer}"
    interval = "too few patients" if total.interval is None else f"95 % CI {_describe_ends(total)}"
    model = "training alone" if rival == "own" else "training alone with the public rows"
    where = ", on each site's own patients" if gain.sites else ""
    count = gain.trained_counts.get(rival, gain.hospital_count)
    sample = f" ({count} of {gain.hospital_count} sampled)" if count < gain.hospital_count else ""
    return f"{answer}: {_points(total.gain)} points ({interval}) over {model}{where}{sample}"


def gain_rows(gain: Gain) -> Lines:
    """Yield the line on the gain of all hospitals together."""
    yield "gain", describe_gain(gain)


def tabulate_gain(gain: Gain) -> Table:
    """The table of all sites together, and then of each one."""
    rows = [
        (
            "all sites" if row.site is None else row.site,
            "-" if row.row_count is None else str(row.row_count),
            *(percent(row.scores.get(model)) for model in _HEADINGS),
            "-" if row.gain is None else f"{_points(row.gain)} ({_describe_ends(row)})",
            row.answer,
        )
        for row in (gain.total, *gain.sites)
    ]
    return Table(
        ("patients of", "rows", *_HEADINGS.values(), "gain (95 % CI)", "answer"),
        rows,
        key="gain",
        title="Who gains",
        about=f"The {gain.metric} on each site's own test patients. A site trains its own model "
        "without and with the public rows, and the gain is the coalition's lead over the better "
        "of the two, in points.",
    )


def _describe_ends(row: GainRow) -> str:
    return "too few" if row.interval is None else " to ".join(map(_points, row.interval))


def _points(difference_ppm: int) -> str:
    return f"{difference_ppm / 10_000:+z.1f}"
