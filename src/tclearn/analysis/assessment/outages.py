"""The fewest hospitals, or groups of them, whose absence stops training.

Training needs a quorum, but a defence or an encrypted sum may need more updates than a quorum has
members. Fewer absences then stop training than halt the ledger.
"""

from collections.abc import Mapping
from itertools import accumulate

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.selection import count_authors_min
from tclearn.ledger.state import ChainState
from tclearn.simulation.coalition.learning.combination.sum_sizes import count_summed_min

from ..quorums.graph import list_group_members


def count_absences_to_stop(
    scenario: Scenario, start: ChainState, groups: Mapping[NodeId, str], blocking_count: int
) -> int:
    """The fewest groups without which no round can be trained.

    Args:
        start: The chain after its genesis.
        groups: The group of each founder; each may be a group of its own.
        blocking_count: The fewest groups that halt the ledger.
    """
    if scenario.protection is not None and scenario.protection.aggregation == "he-single-key":
        return 1  # nobody but the key holder can open a sum

    # Masks need no more updates than their quorums have members, so they add no limit.
    updates_min = max(count_authors_min(start), count_summed_min(scenario, start))
    spare_count = len(groups) - updates_min
    largest_first = sorted(map(len, list_group_members(groups).values()), reverse=True)
    totals = accumulate(largest_first, initial=0)
    stopping_count = next(count for count, total in enumerate(totals) if total > spare_count)
    return min(stopping_count, blocking_count)
