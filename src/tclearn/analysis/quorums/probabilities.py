"""The probability of a halt or a fork, if nodes or groups are faulty at random.

The result is exact. A network halts if the failed nodes contain a minimal blocking set, and can be
split if the Byzantine nodes contain a minimal splitting set. Interchangeable nodes are counted, not
listed.
"""

from dataclasses import dataclass
from math import comb, prod
from typing import Final

from tclearn.consensus.quorums.analysis import SetFamily

from .report import QuorumAnalysis

STATES_MAX: Final = 1_000_000
"""The maximum number of fault patterns that are enumerated, up to symmetry."""


@dataclass(frozen=True, slots=True)
class FailureProbabilities:
    """The risk to the network at a given fault probability per node or group."""

    of: str
    """The unit of failure: a node or a group."""
    each: float
    """The fault probability of each unit."""
    halted: float | None
    """The probability that no node can decide; None if there are too many patterns."""
    split: float | None
    """The probability that Byzantine nodes can fork the others; None if there are too many
    patterns."""
    exact: bool
    """Whether all minimal sets are known; otherwise both values are lower bounds."""


def failure_probabilities(report: QuorumAnalysis, each: float) -> tuple[FailureProbabilities, ...]:
    """Return the risks if nodes, and groups if any, are faulty with probability `each`."""
    families = [("node", report.blocking_sets, report.splitting_sets)]
    if report.merged is not None:
        families.append(("group", report.merged.blocking, report.merged.splitting))
    return tuple(
        FailureProbabilities(
            of,
            each,
            containment_probability(blocking, each),
            containment_probability(splitting, each),
            exact=blocking.complete and splitting.complete,
        )
        for of, blocking, splitting in families
    )


def probability_sentence(risk: FailureProbabilities) -> str:
    """Describe the probabilities in one sentence."""
    least = "" if risk.exact else "at least "
    halted, split = (f"{least}{format_probability(each)}" for each in (risk.halted, risk.split))
    often = f"{100 * risk.each:g} %"
    fails = (
        f"If each {risk.of} of the core fails with probability {often}, the rest halts with "
        f"probability {halted}"
    )
    return (
        f"{fails}; if each is Byzantine with probability {often}, the rest can fork with "
        f"probability {split}."
    )


def format_probability(probability: float | None) -> str:
    """Format a probability with two significant digits."""
    if probability is None:
        return "unknown (it takes too long to compute)"
    return f"{100 * probability:.2g} %" if probability < 0.995 else "100 %"


def containment_probability(family: SetFamily, each: float) -> float | None:
    """Return the probability that the faulty nodes include one of the sets in `family`.

    Each node is faulty independently, with probability `each`.

    Returns:
        None if there are too many patterns to enumerate.
    """
    import numpy as np

    classes = dict.fromkeys(one.nodes for orbit in family.orbits for one in orbit.choices)
    sizes = [len(nodes) for nodes in classes]
    if not sizes:
        return float(bool(family.orbits))  # every set contains the empty set
    if prod(size + 1 for size in sizes) > STATES_MAX:
        return None
    # A state is the number of nodes of each class in the set. Its probability is a product over the
    # classes.
    required_counts = [{one.nodes: one.count for one in orbit.choices} for orbit in family.orbits]
    states = np.indices([size + 1 for size in sizes]).reshape(len(sizes), -1)
    contained = np.zeros(states.shape[1], dtype=bool)
    for counts in required_counts:
        least = np.array([[counts.get(nodes, 0)] for nodes in classes], dtype=np.int64)
        contained |= (states >= least.reshape(-1, 1)).all(axis=0)
    state_probabilities = np.ones(states.shape[1])
    for size, counts_in in zip(sizes, states, strict=True):
        binomial = [comb(size, k) * each**k * (1 - each) ** (size - k) for k in range(size + 1)]
        state_probabilities *= np.array(binomial)[counts_in]
    return float(state_probabilities[contained].sum())
