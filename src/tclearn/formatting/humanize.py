"""Formats numbers and lists for readers."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from math import isfinite
from typing import Final

DIGEST_CHARACTERS: Final = 16
"""The number of characters of a digest that tables show; ``--json`` has all of them."""


def short_digest(digest: str | None) -> str:
    """Abbreviate a hexadecimal digest."""
    return "-" if digest is None else digest[:DIGEST_CHARACTERS]


def finite_or_none(number: float | None) -> float | None:
    """Replace NaN and infinities, which JSON lacks, by None."""
    return number if number is not None and isfinite(number) else None


def or_dash(value: object) -> str:
    """Format a value that may be missing."""
    return "-" if value is None else str(value)


def percent(millionths: float | None) -> str:
    """Format a score or another fraction that is given in millionths."""
    return "-" if millionths is None else f"{millionths / 10_000:z.1f} %"


def percent_of_one(fraction: float, decimals: int = 1) -> str:
    """Format a fraction from 0 to 1."""
    return f"{100 * fraction:z.{decimals}f} %"


def seconds(time_us: float) -> str:
    """Format a simulated time in seconds."""
    return f"{time_us / 1_000_000:.2f} s"


def duration(time_us: float) -> str:
    """A span of simulated time, in the unit that suits it."""
    if time_us < 1000:
        return f"{time_us:.0f} µs"
    return f"{time_us / 1000:.1f} ms" if time_us < 1_000_000 else seconds(time_us)


def rough_time(time_s: float) -> str:
    """Format an estimated duration in whole seconds, minutes, hours or days."""
    for unit, length_s in (("days", 86_400), ("h", 3600), ("min", 60)):
        if time_s >= 2 * length_s:
            return f"{time_s / length_s:.0f} {unit}"
    return f"{time_s:.0f} s"


def size(byte_count: float) -> str:
    """Format a number of bytes with a decimal unit: ``1.5 MB``."""
    for unit in ("B", "kB", "MB", "GB"):
        if byte_count < 1000:
            return f"{byte_count:.0f} B" if unit == "B" else f"{byte_count:.1f} {unit}"
        byte_count /= 1000
    return f"{byte_count:.1f} TB"


def plural(count: int, word: str) -> str:
    """Format a count with its noun: ``1 round``, ``2 rounds``."""
    return f"{count} {word}" if count == 1 else f"{count} {word}s"


def join_names(names: Sequence[str], count_max: int | None = None) -> str:
    """Names in a sentence: ``a, b and c``. Those beyond `count_max` are only counted."""
    if count_max is not None and len(names) > count_max:
        return abbreviate_names(names, count_max)
    *first, last = names
    return f"{', '.join(first)} and {last}" if first else last


def list_ranges(numbers: Iterable[int], listed_max: int = 2) -> Iterator[str]:
    """Yield numbers in order, with more than `listed_max` consecutive ones as a range."""
    for _, group in groupby(enumerate(sorted(numbers)), lambda pair: pair[1] - pair[0]):
        run = [str(number) for _, number in group]
        yield from [f"{run[0]} to {run[-1]}"] if len(run) > listed_max else run


def printable(text: str) -> str:
    """Escape control characters, so that text cannot move the cursor or change colours."""
    return "".join(
        character if character.isprintable() else repr(character)[1:-1] for character in text
    )


def abbreviate_names(names: Sequence[str], count: int) -> str:
    """List the first names and count the rest: ``a, b and 3 more``."""
    more = f" and {len(names) - count} more" if len(names) > count else ""
    return ", ".join(names[:count]) + more


def shorten_names(names: Sequence[str], width: int) -> list[str]:
    """Cut the middle out of names over `width`, but never so much that two of them look alike."""
    for kept in range(width - 1, max(map(len, names), default=0)):
        head, tail = kept - kept // 2, kept // 2
        short = [f"{name[:head]}…{name[-tail:]}" if name[kept + 1 :] else name for name in names]
        if len(set(short)) == len(set(names)):
            return short
    return list(names)


def describe_sides(sides: Sequence[int]) -> str:
    """Describe a model's input by its shape without the channels, as in `images of 28 x 28`."""
    if len(sides) == 1:
        return f"time series of {plural(sides[0], 'step')}"
    return f"{'volumes' if len(sides) == 3 else 'images'} of {' x '.join(map(str, sides))}"
