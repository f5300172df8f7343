"""The probability of a halt or a split, if nodes or groups are faulty at random.

Exact: a network is halted if the failed nodes contain a minimal blocking set, and can be split if
the liars contain a minimal splitting set. Interchangeable nodes are counted, not listed.
"""

from dataclasses import dataclass
from math import comb, prod
from typing import Final

from tclearn.consensus.quorums.analysis import Family

from .report import QuorumAnalysis

STATES_MAX: Final = 1_000_000
"""The most ways in which nodes may fail, up to exchange, that are counted."""


@dataclass(frozen=True, slots=True)
class FailureProbabilities:
    """What a chance of each node, or each group, means for all."""

    of: str
    """What fails or lies as one: a node, or a group."""
    each: float
    """How likely each of them does."""
    halted: float | None
    """How likely nobody can decide any more; None where there are too many ways to count."""
    split: float | None
    """How likely the liars can lead the others apart; None likewise."""
    exact: bool
    """Whether all minimal sets are known; else both are at least so likely."""


def chances_of(report: QuorumAnalysis, each: float) -> tuple[FailureProbabilities, ...]:
    """Count what the minimal sets of a report say: of nodes, and of groups if it has any.

    Args:
        report: The analysis.
        each: How likely each node, or each group, fails or lies.
    """
    families = [("node", report.blocking_sets, report.splitting_sets)]
    if report.merged is not None:
        families.append(("group", report.merged.blocking, report.merged.splitting))
    return tuple(
        FailureProbabilities(
            of,
            each,
            containing(blocking, each),
            containing(splitting, each),
            exact=blocking.complete and splitting.complete,
        )
        for of, blocking, splitting in families
    )


def chance_sentence(found: FailureProbabilities) -> str:
    """What was counted, as a person reads it."""
    least = "" if found.exact else "at least "
    halted, split = (f"{least}{in_percent(each)}" for each in (found.halted, found.split))
    often = f"{100 * found.each:g} %"
    fails = (
        f"If each {found.of} of the core fails with probability {often}, the rest halts with "
        f"probability {halted}"
    )
    return (
        f"{fails}; if each is Byzantine with probability {often}, the rest can be split with "
        f"probability {split}."
    )


def in_percent(chance: float | None) -> str:
    """A chance with two digits that count, however small it is."""
    if chance is None:
        return "a probability that takes too long to compute"
    return f"{100 * chance:.2g} %" if chance < 0.995 else "100 %"


def containing(family: Family, each: float) -> float | None:
    """How likely a set contains one of a family, if each node is in it with the same chance.

    Returns:
        None where there are too many ways to count.
    """
    import numpy as np

    classes = dict.fromkeys(one.nodes for orbit in family.orbits for one in orbit.choices)
    sizes = [len(nodes) for nodes in classes]
    if not sizes:
        return float(bool(family.orbits))  # the empty set is in every one
    if prod(size + 1 for size in sizes) > STATES_MAX:
        return None
    # A state is how many of each class are in the set: contained, and as likely as, its product.
    taken = [{one.nodes: one.count for one in orbit.choices} for orbit in family.orbits]
    states = np.indices([size + 1 for size in sizes]).reshape(len(sizes), -1)
    contained = np.zeros(states.shape[1], dtype=bool)
    for counts in taken:
        least = np.array([[counts.get(nodes, 0)] for nodes in classes], dtype=np.int64)
        contained |= (states >= least.reshape(-1, 1)).all(axis=0)
    likely = np.ones(states.shape[1])
    for size, counts_in in zip(sizes, states, strict=True):
        chances = [comb(size, k) * each**k * (1 - each) ** (size - k) for k in range(size + 1)]
        likely *= np.array(chances)[counts_in]
    return float(likely[contained].sum())
