"""The fewest updates of a masked or encrypted sum. A smaller sum would say too much about each."""

from collections.abc import Mapping

from tclearn.config.scenario import Scenario
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.ledger.state import ChainState


def count_encrypted_min(quorum_sets: Mapping[NodeId, QuorumSet]) -> int:
    """The fewest updates in a sum that key-share holders decrypt."""
    first = min(quorum_sets, key=natural_sort_key)
    # More than half, also under an authority or if the first hospital trusts few others.
    return max(quorum_sets[first].threshold, len(quorum_sets) // 2 + 1)


def count_summed_min(scenario: Scenario, state: ChainState) -> int:
    """The fewest updates in the sum of the next round; 1 if they are in plaintext."""
    section = scenario.protection
    if section is not None and section.encrypts:
        # Under a joint key, only the authors of a sum help to open it.
        count = max(count_encrypted_min(state.genesis.quorum_sets), section.openers or 0)
    elif state.genesis.masks and state.epoch is not None:
        count = state.search.authors_min(state.epoch.threshold)
    else:
        return 1
    guide = state.genesis.guide
    return count if guide is None else max(count, guide.authors_min(len(state.contributors)))
