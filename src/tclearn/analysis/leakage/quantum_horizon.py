"""The years in which algorithms are broken, and recorded traffic becomes readable.

These years are assumptions, which the user sets with `tclearn sees --breaks`.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from enum import StrEnum
from typing import Final

from tclearn.config.errors import ScenarioError
from tclearn.crypto.channel import Suite


class Algorithm(StrEnum):
    """An algorithm that a run's secrecy rests on, and that may be broken one day."""

    X25519 = "x25519"
    ML_KEM = "ml-kem-768"
    BFV = "bfv-8192"


BreakYears = Mapping[Algorithm, int]
"""The year in which each algorithm is broken. An algorithm without an entry is never broken."""

NAMES: Final[Mapping[Algorithm, str]] = {
    Algorithm.X25519: "X25519",
    Algorithm.ML_KEM: "ML-KEM-768",
    Algorithm.BFV: "BFV",
}
DEFAULT_BREAK_YEARS: Final[BreakYears] = {Algorithm.X25519: 2035}

_OPENED_BY: Final[Mapping[Suite, frozenset[Algorithm]]] = {
    Suite.CLASSICAL: frozenset({Algorithm.X25519}),
    Suite.HYBRID: frozenset({Algorithm.X25519, Algorithm.ML_KEM}),
}
"""The algorithms that must be broken before recorded sessions can be decrypted."""
KEYS_SUITE: Final = Suite.HYBRID
"""The suite of the key exchange between members, whatever the transport."""
_YEAR_MAX: Final = 9999


def is_suite_broken(suite: Suite | None, broken: Collection[Algorithm]) -> bool:
    """Whether sessions of a suite can be decrypted once these algorithms are broken."""
    return suite is not None and _OPENED_BY[suite] <= set(broken)


def read_years(stated: Sequence[str]) -> BreakYears:
    """Read assumptions such as ``x25519=2035`` and ``ml-kem-768=never``.

    Raises:
        ScenarioError: An assumption is malformed or names an unknown algorithm.
    """
    years = dict(DEFAULT_BREAK_YEARS)
    for each in stated:
        name, _, year = map(str.strip, each.partition("="))
        if name not in set(Algorithm):
            choices = ", ".join(Algorithm)
            raise ScenarioError(f"--breaks {each}: there is no algorithm {name!r}; use {choices}")
        if year == "never":
            years.pop(Algorithm(name), None)
        elif year.isascii() and year.isdigit() and int(year) <= _YEAR_MAX:
            years[Algorithm(name)] = int(year)
        else:
            raise ScenarioError(f"--breaks {each}: expected a year or 'never' after '{name}='")
    return years


def break_years(
    years: BreakYears, suite: Suite | None, *, encrypts: bool, makes_keys: bool = False
) -> Iterator[tuple[int, frozenset[Algorithm]]]:
    """Yield each year in which an algorithm of the run is broken, with all broken by then.

    The run uses the `suite` for transport, BFV if it `encrypts` updates, and `KEYS_SUITE` if it
    `makes_keys`.
    """
    used = set() if suite is None else set(_OPENED_BY[suite])
    if makes_keys:
        used |= _OPENED_BY[KEYS_SUITE]
    if encrypts:
        used.add(Algorithm.BFV)
    for year in sorted({years[each] for each in used & years.keys()}):
        yield (
            year,
            frozenset(
                algorithm for algorithm in used if years.get(algorithm, _YEAR_MAX + 1) <= year
            ),
        )
