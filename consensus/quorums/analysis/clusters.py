"""Symmetric clusters and closed forms: answers that need no search.

A symmetric cluster is a set of nodes that all have one quorum set, which names exactly them. Many
coalitions form one. Its smallest quorum, blocking set and splitting set follow from thresholds and
counts. A negative factor counts as 0, and no set splits a cluster in which all must agree.

    quorum set                          quorum   blocking set             splitting set
    T of n nodes                        T        n - T + 1                2T - n
    T of N organisations, each t of k   T·t      (N - T + 1)(k - t + 1)   (2T - N)(2t - k)
"""

from collections.abc import Callable
from dataclasses import dataclass

from ..sets import QuorumSet, nodes_of
from .fbas import Fbas, Level


@dataclass(frozen=True, slots=True)
class ClosedForm:
    """The sizes of the smallest sets of a symmetric network."""

    quorum: int
    """Nodes in the smallest quorum."""
    blocking: int
    """Nodes in the smallest blocking set."""
    splitting: int | None
    """Nodes in the smallest splitting set; None if there is none (all must agree)."""


def flat(threshold: int, count: int) -> ClosedForm:
    """Return the smallest set sizes if every node needs ``threshold`` of the same ``count``."""
    splitting = None
    if threshold < count:
        splitting = max(0, 2 * threshold - count)
    return ClosedForm(threshold, count - threshold + 1, splitting)


def common_form(quorum_set: QuorumSet) -> ClosedForm:
    """Return the smallest set sizes if all nodes in a quorum set declare it and appear once."""
    ((level, _),) = Fbas(dict.fromkeys(nodes_of(quorum_set), quorum_set)).trust.demands
    return compute_closed_form(level)


def compute_closed_form(level: Level) -> ClosedForm:
    """Return the smallest quorum, blocking and splitting sizes if all nodes share this quorum set.

    The quorum set must name each node once.
    """
    return ClosedForm(_quorum_size(level), _blocking_size(level), _splitting_size(level))


def _quorum_size(level: Level) -> int:
    """The fewest nodes that satisfy a quorum set of threshold T: its T cheapest entries."""
    costs = _entry_costs(level, _quorum_size)
    return sum(costs[: level.threshold])


def _blocking_size(level: Level) -> int:
    """The fewest nodes that block a T-of-n quorum set: its n - T + 1 cheapest entries."""
    costs = _entry_costs(level, _blocking_size)
    return sum(costs[: len(costs) - level.threshold + 1])


def _splitting_size(level: Level) -> int | None:
    """The fewest Byzantine nodes that can split a quorum set; None if it needs every node."""
    if _all_needed(level):
        return None
    return _overlap_size(level)


def _overlap_size(level: Level) -> int:
    """The fewest nodes that two slices of a T-of-n quorum set share: 2T - n of its entries."""
    costs = _entry_costs(level, _overlap_size)
    return sum(costs[: max(0, 2 * level.threshold - len(costs))])


def _all_needed(level: Level) -> bool:
    """Whether every node is in every quorum."""
    entries = sum(map(int.bit_count, level.layers)) + len(level.inner)
    return level.threshold == entries and all(map(_all_needed, level.inner))


def _entry_costs(level: Level, cost_of: Callable[[Level], int]) -> list[int]:
    """The cost in nodes of each entry of a quorum set, cheapest first. A validator costs one."""
    validator_count = sum(map(int.bit_count, level.layers))
    inner_costs = [cost_of(inner) for inner in level.inner]
    return sorted([1] * validator_count + inner_costs)
