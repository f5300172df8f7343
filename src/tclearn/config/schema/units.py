"""Quantities with units in a scenario file: ``50 ms``, ``20 Mbit/s``, ``5 %``.

Each kind of quantity is parsed to an integer of its smallest unit by exact decimal arithmetic, and
written back so that ``parse(format(x)) == x``. A quantity that is not a whole number of the
smallest unit is refused, not rounded. Nothing here is negative.
"""

import re
import unicodedata
from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Context, Decimal
from functools import lru_cache
from typing import Final

from tclearn.text import ascii_digits, normalise_text

from ..errors import ScenarioError, sanitise_input

DURATION_MAX_US: Final = 10 * 366 * 24 * 3600 * 10**6
"""The longest duration: ten years."""

BANDWIDTH_MAX_BITS_PER_S: Final = 10**15
"""The widest link: one petabit per second."""

PPM: Final = 1_000_000
"""Millionths in one whole."""

_TEXT_MAX: Final = 40
"""The most characters in a quantity."""

_HEADING_MAX: Final = 200

# More digits than two quantities of _TEXT_MAX can need, so that no product is rounded.
_EXACT = Context(prec=2 * _TEXT_MAX)

_QUANTITY = re.compile(r"([0-9.,]*[0-9](?:[eE][-+]?[0-9]{1,3})?) *([A-Za-z\u00b5\u03bc%/]*)")
_NUMBER = re.compile(r"-?[0-9]+(?:\.[0-9]+)?", re.ASCII)

_SPELLINGS: Final = {
    "ns": ("nsec", "nanos", "nanosecond", "nanoseconds"),
    "us": ("\u00b5s", "\u03bcs", "usec", "\u00b5sec", "micros", "microsecond", "microseconds"),
    "ms": ("msec", "msecs", "millis", "millisecond", "milliseconds"),
    "s": ("sec", "secs", "second", "seconds"),
    "min": ("mins", "minute", "minutes"),
    "h": ("hr", "hrs", "hour", "hours"),
}
"""Other spellings of the units of time."""
_BIT_RATE: Final = re.compile(r"([kKMG]?)(?:bps|b/s|[Bb]its?(?:/s|/sec)?)")
_BINARY_RATE: Final = re.compile(r"([KMG])i(?:bps|bits?(?:/s)?)")
"""Shadow's `Kibit` is 1024 bits per second."""
_BYTE_RATE: Final = re.compile(r"([kKMG]?)(?:B|[Bb]ytes?)(?:/s|ps)")


@dataclass(frozen=True, slots=True)
class _Kind:
    """A kind of quantity."""

    name: str
    """The name of the quantity in messages."""

    units: Mapping[str, int]
    """The units by name, as multiples of the smallest, in ascending order."""

    smallest: str
    """The smallest unit in words."""

    largest: int
    """The limit, in the smallest unit."""

    example: str
    """A well-formed example."""

    zero: str
    """The spelling of zero."""


_DURATION: Final = _Kind(
    name="duration",
    units={
        "us": 1,
        "ms": 1_000,
        "s": 1_000_000,
        "min": 60_000_000,
        "h": 3_600_000_000,
    },
    smallest="microseconds",
    largest=DURATION_MAX_US,
    example="50 ms",
    zero="0 s",
)
_BANDWIDTH: Final = _Kind(
    name="bandwidth",
    units={"bit/s": 1, "kbit/s": 10**3, "Mbit/s": 10**6, "Gbit/s": 10**9},
    smallest="bits per second",
    largest=BANDWIDTH_MAX_BITS_PER_S,
    example="20 Mbit/s",
    zero="0 bit/s",
)


def parse_duration(text: str) -> int:
    """Return the microseconds of a duration such as ``50 ms``, ``1.5 s`` or ``2 min``.

    Raises:
        ScenarioError: The text has no unit, an unknown one, a sign, or a part of a microsecond.
    """
    return _parse(text, _DURATION)


def format_duration(duration_us: int) -> str:
    """Write microseconds in the largest unit that divides them."""
    return _format(duration_us, _DURATION)


def parse_bandwidth(text: str) -> int:
    """Return the bits per second of a bandwidth such as ``20 Mbit/s``.

    Raises:
        ScenarioError: The text has no unit, an unknown one, a sign, or a part of a bit per second.
    """
    return _parse(text, _BANDWIDTH)


def format_bandwidth(bandwidth_bits_per_s: int) -> str:
    """Write bits per second in the largest unit that divides them."""
    return _format(bandwidth_bits_per_s, _BANDWIDTH)


def parse_fraction(value: str | float) -> int:
    """Return the millionths of a fraction of one: a number such as 0.05, or text such as ``5 %``.

    A float is taken as its shortest round-trip decimal, which is what its author wrote.

    Raises:
        ScenarioError: The value is not from 0 to 1, or not a whole number of millionths.
    """
    expected = "expected a fraction from 0 to 1, such as 0.05 or 5 %"
    if isinstance(value, str):
        number, unit = _split(value)
        if number is None or unit not in ("", "%"):
            raise ScenarioError(f"{expected}, found '{sanitise_input(value)}'")
        ppm = _EXACT.multiply(number, Decimal(PPM // 100 if unit else PPM))
    else:
        if not 0 <= value <= 1:  # also refuses NaN
            raise ScenarioError(f"{expected}, found {value}")
        ppm = _EXACT.multiply(Decimal(repr(value)), Decimal(PPM))
    if ppm > PPM:
        raise ScenarioError(f"{expected}, found '{sanitise_input(str(value))}'")
    if ppm != int(ppm):
        raise ScenarioError(
            f"expected a whole number of millionths, found {sanitise_input(str(value))}; round it"
        )
    return int(ppm)


def format_fraction(fraction_ppm: int) -> str:
    """Write millionths as a percentage with the digits that it needs."""
    percent, rest = divmod(fraction_ppm, PPM // 100)
    decimals = f"{rest:04d}".rstrip("0")
    return f"{percent}.{decimals} %" if decimals else f"{percent} %"


def parse_delay(text: str, unit: str = "ms") -> int:
    """Return a measured delay rounded to microseconds; a bare number is in the given unit.

    Raises:
        ScenarioError: The value is not a delay, or the unit is unknown.
    """
    number, written_unit = _split(text)
    if number is None:
        raise ScenarioError(f"expected a delay such as '50 ms', found '{sanitise_input(text)}'")
    parsed_unit = time_unit(written_unit or unit)
    if parsed_unit is None:
        problem = _unknown_unit(number, written_unit or unit, _DURATION)
        raise ScenarioError(problem if written_unit else f"in the heading: {problem}")
    delay_us = float(number) * (0.001 if parsed_unit == "ns" else _DURATION.units[parsed_unit])
    if delay_us > DURATION_MAX_US:
        raise ScenarioError(
            f"expected a delay of at most ten years, found '{sanitise_input(text)}'"
        )
    return round(delay_us)


def time_unit(word: str) -> str | None:
    """Return the unit of time that a word spells, if any."""
    return next(
        (unit for unit, spellings in _SPELLINGS.items() if word.lower() in (unit, *spellings)), None
    )


def split_unit(heading: str) -> tuple[str, str]:
    """Split a heading such as ``delay (s)`` or ``rtt_us`` into its name and its unit, if any."""
    text = unicodedata.normalize("NFKC", normalise_text(heading))[:_HEADING_MAX]
    if bracketed := re.fullmatch(r"(.*?)[ _]*[(\[](?:[^()]*(?:in|,) )?([^()]*)[)\]][^()]*", text):
        return bracketed[1], bracketed[2].strip()
    last = re.fullmatch(r"(.*?)(?:[ _]in)?(?:[ _/,.-]+|(?<=[a-z])(?=[A-Z]))([^\W_]+|%)", text)
    if last and (time_unit(last[2]) or _BIT_RATE.fullmatch(last[2].title()) or last[2] == "%"):
        return last[1], last[2].title() if last[2][1:] == "bps" else last[2]
    return text, ""


@lru_cache(maxsize=256)  # the cells of a study repeat the same few quantities
def _split(text: str) -> tuple[Decimal | None, str]:
    """Return the number and the unit of a quantity; the number is None if it is malformed.

    Raises:
        ScenarioError: A comma may separate decimals or thousands.
    """
    match = (
        _QUANTITY.fullmatch(ascii_digits(normalise_text(text))) if len(text) <= _TEXT_MAX else None
    )
    if match is None:
        return None, ""
    digits, unit = match.groups()
    if re.fullmatch(r"[1-9]\d{0,2},\d{3}", digits):
        readings = " or ".join(digits.replace(",", sign) for sign in (".", ""))
        raise ScenarioError(f"'{digits}' may be {readings}; write one of these")
    if grouped := re.fullmatch(r"\d{1,3}([.,])\d{3}(\1\d{3})*(?!\1)[.,]\d+", digits):
        digits = digits.replace(grouped[1], "")
    digits = digits.replace(",", ".")
    return Decimal(digits) if digits.count(".") <= 1 else None, unit


def _parse(text: str, kind: _Kind) -> int:
    number, typed = _split(text)
    if number == 0 and not typed:
        return 0  # the same in every unit
    if number is None or not typed:
        raise ScenarioError(_malformed(text, kind))
    if kind is _BANDWIDTH and (binary := _BINARY_RATE.fullmatch(typed)):
        number = _EXACT.multiply(number, 1024 ** ("KMG".index(binary[1]) + 1))
        typed = "bit/s"
    rate = _BIT_RATE.fullmatch(typed)
    unit = f"{rate[1].replace('K', 'k')}bit/s" if rate else time_unit(typed)
    if unit is None or unit not in kind.units:
        raise ScenarioError(_unknown_unit(number, typed, kind))
    amount = _EXACT.multiply(number, Decimal(kind.units[unit]))
    if amount > kind.largest:
        limit = _format(kind.largest, kind)
        raise ScenarioError(
            f"expected a {kind.name} of at most {limit}, found '{sanitise_input(text)}'"
        )
    if amount != int(amount):
        raise ScenarioError(
            f"expected a whole number of {kind.smallest}, found '{sanitise_input(text)}'; round it"
        )
    return int(amount)


def _format(amount: int, kind: _Kind) -> str:
    if amount == 0:
        return kind.zero
    unit = max((u for u in kind.units if amount % kind.units[u] == 0), key=kind.units.__getitem__)
    return f"{amount // kind.units[unit]} {unit}"


def _malformed(text: str, kind: _Kind) -> str:
    units = ", ".join(kind.units)
    if _NUMBER.fullmatch(text) and not text.startswith("-"):
        return (
            f"expected a {kind.name} with a unit, found {sanitise_input(text)}; add one of {units}"
        )
    return f"expected a {kind.name} such as '{kind.example}', found '{sanitise_input(text)}'"


def _unknown_unit(number: Decimal, unit: str, kind: _Kind) -> str:
    """Return the error message for an unknown unit, with advice.

    Similar spellings are not suggested, since such a unit may be off by a factor of millions.
    """
    advice = f"known units: {', '.join(kind.units)}"
    if kind is _DURATION and unit == "m":
        advice = "did you mean 'min' or 'ms'?"
    elif kind is _BANDWIDTH and (rate := _BYTE_RATE.fullmatch(unit)):
        advice = f"if these are bytes, write {8 * number} {rate[1].replace('K', 'k')}bit/s"
    return f"expected a unit of {kind.name}, found '{sanitise_input(unit)}'; {advice}"
