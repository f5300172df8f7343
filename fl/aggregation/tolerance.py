"""How many updates each built-in rule needs to tolerate f Byzantine ones. It needs no torch.

A rule receives the updates as the rows of a matrix. `bucketing` replaces groups of rows by their
means, and one Byzantine update spoils its whole group, so later rules face the same f with fewer
rows. A custom rule is assumed to need one row, and to leave the number of rows unchanged.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

_ROWS_MIN: Final[Mapping[object, tuple[int, int]]] = {
    "median": (2, 1),
    "trimmed-mean": (2, 1),
    "geometric-median": (2, 1),
    "centred-clipping": (2, 1),
    "nearest-neighbour-mixing": (2, 1),
    "krum": (2, 3),
    "multi-krum": (2, 3),
    "bulyan": (4, 3),
}
"""The pair (a, b) for each rule that needs a·f + b rows."""

UNWEIGHTED_RULES: Final = ("mean", "geometric-median", "centred-clipping")
"""The built-in rules that do not report the weight of each update."""

PER_WEIGHT_RULES: Final = ("median", "trimmed-mean", "bulyan")
"""The built-in rules that rank the values of each weight separately. Every update that enters this
ranking can change the result."""

_IGNORING_FAULTY: Final = frozenset(
    {"mean", "median", "geometric-median", "centred-clipping", "trust-root", "clip", "bucketing"}
)
"""The rules that give the same result for every f."""


class RuleTolerance(NamedTuple):
    """What one rule of a chain tolerates if all updates arrive."""

    rule: str
    row_count: int
    """The number of rows that the rule receives."""
    faulty: int
    """The number f of Byzantine rows that the rule is run with."""
    updates_min: int
    """The fewest updates that must arrive for the rule to keep this f."""

    def describe(self, declared: int) -> str:
        """Explain how the rule falls short of the declared f."""
        return (
            f"{self.rule} gets {self.row_count} of the {count_rows_min(self.rule, declared)} rows "
            f"that declared_faulty {declared} needs, and tolerates {self.faulty}"
        )


def uses_faulty(rule: str) -> bool:
    """Whether the result of a rule depends on f. A custom rule is given f, so it may."""
    return rule not in _IGNORING_FAULTY


def count_rows_min(rule: object, faulty: int) -> int:
    """The fewest rows with which a rule tolerates `faulty` Byzantine ones."""
    factor, offset = _ROWS_MIN.get(rule, (0, 1))
    return factor * faulty + offset


def fit_faulty(rule: object, row_count: int, faulty: int) -> int:
    """The largest f, up to `faulty`, that a rule tolerates among `row_count` rows."""
    while faulty and row_count < count_rows_min(rule, faulty):
        faulty -= 1
    return faulty


def choose_faulty(
    chain: Sequence[str], update_count: int, faulty_max: int, arguments: Mapping[str, Any]
) -> int:
    """The largest f, up to `faulty_max`, that a whole chain tolerates among some updates."""
    # No rule, not even a custom one, withstands half of the updates.
    faulty = min(faulty_max, (update_count - 1) // 2)
    keep = arguments.get("keep")
    for tolerance in list_tolerances(chain, update_count, faulty, arguments):
        faulty = min(faulty, tolerance.faulty)
        if tolerance.rule == "multi-krum" and isinstance(keep, int | float):
            faulty = int(max(0, min(faulty, tolerance.row_count - keep)))
    return faulty


def read_bucket_size(arguments: Mapping[str, Any]) -> int:
    """The number of rows in a bucket; the default is that of Karimireddy et al. (2022)."""
    return int(arguments.get("size", 2))


def list_tolerances(
    chain: Sequence[str], update_count: int, faulty: int, arguments: Mapping[str, Any]
) -> Iterator[RuleTolerance]:
    """Yield what each rule of a chain tolerates, if it is told to expect `faulty` attackers."""
    updates_per_row = 1
    for rule in chain:
        row_count = -(-update_count // updates_per_row)  # the last bucket may be smaller
        tolerated = fit_faulty(rule, row_count, faulty)
        rows_min = min(row_count, count_rows_min(rule, tolerated))
        yield RuleTolerance(rule, row_count, tolerated, (rows_min - 1) * updates_per_row + 1)
        if rule == "bucketing":
            updates_per_row *= read_bucket_size(arguments)
