"""Chooses poisoners by the size of their data, which is their weight in an average."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.crypto.keys.identity import NodeId

from ..measures import BY_HOSPITAL
from ..statistics import runs_to_show

_LARGE_SHARE: Final = 0.05
"""The upper tail of attacker sizes, as a share of seeds, that a study should sample at least
once."""
_EQUAL_RATIO: Final = 1.1
"""The ratio of sizes up to which hospitals count as equally large."""


def count_seeds_for_sizes(confidence: float) -> int:
    """Return the number of seeds needed to sample unusually large attackers of random size."""
    return runs_to_show(1 - _LARGE_SHARE, confidence)


def draws_sizes(scenario: Scenario) -> bool:
    """Whether each seed may draw anew how many rows each hospital has."""
    partition = scenario.data.partition
    return partition in ("dirichlet", "quantity") or is_plugin(partition)


def had_equal_sizes(rows: Iterable[Mapping[str, Any]]) -> bool:
    """Whether all hospitals were about equally large in all of some replications."""
    sizes = [hospital["rows"] for row in rows for hospital in row.get(BY_HOSPITAL, {}).values()]
    return bool(sizes) and max(sizes) <= _EQUAL_RATIO * min(sizes)


def sort_by_rows(
    groups: Sequence[tuple[NodeId, ...]], scenario: Scenario
) -> list[tuple[NodeId, ...]]:
    """Sort groups of hospitals by training rows, the largest first; ties are in reverse order.

    Raises:
        DataError: The data cannot be read.
        DataMismatchError: There are too few patients.
    """
    from tclearn.loading.data import split_cohort  # agreement alone needs no readers of data

    sizes = [len(share.train) for share in split_cohort(scenario).shares]
    # An even division leaves some hospitals one spare row, which does not make them larger.
    if max(sizes) - min(sizes) <= 1:
        sizes = [1] * len(sizes)
    rows = dict(zip(scenario.hospitals, sizes, strict=True))
    return sorted(groups, key=lambda group: sum(rows[name] for name in group))[::-1]
