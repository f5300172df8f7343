"""Warns if a protocol and its quorum sets can leave a correct hospital permanently behind.

A hospital that has fallen behind copies decided blocks from its peers, and accepts one only if the
votes for it satisfy its own quorum set. Only under SCP does a hospital still vote on a block that
it copies. Under another protocol a missed vote stays missing, so a hospital that needs that vote
can never accept the block.

Source: docs/spec/consensus.md, catching up without late votes.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from math import inf
from typing import Final

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets, greatest_quorum, is_quorum_slice
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import abbreviate_names

from ..scenario import Scenario
from ..schema.notices import MembershipChange, Replace, declared_after
from ..schema.quorum_sets import declared_quorum_sets

_SEARCH_STEPS_MAX: Final = 10_000
"""Steps of the search for a quorum; a time limit would not be deterministic."""
_NAMES_MAX: Final = 6


def may_leave_behind(protocol: str, quorum_sets: QuorumSets) -> bool:
    """Whether a hospital may need a vote that is never cast; True if the search gives up."""
    return bool(_describe_risk(protocol, tuple(quorum_sets.items())))


def note_catching_up(scenario: Scenario) -> Iterator[str]:
    """Yield a note if the founding or a planned quorum set can leave a hospital behind."""
    protocol = scenario.protocol.name
    if not scenario.protocol.quorum_sets:
        return
    yield from _note_lost_keys(scenario)
    for quorum_sets in _list_planned_sets(scenario):
        if risk := _describe_risk(protocol, tuple(quorum_sets.items())):
            yield (
                f"under {protocol}, a hospital that falls behind may never catch up: {risk}, and "
                "nobody votes on a decided block; 'protocol.name: scp' has no such limit"
            )
            return


def _note_lost_keys(scenario: Scenario) -> Iterator[str]:
    """Yield a note if a lost key leaves hospitals behind for good.

    Under any protocol, a hospital never votes on the blocks decided while it had no key.
    """
    for loss in scenario.notices:
        if not isinstance(loss, Replace):
            continue
        *_, sets = _list_planned_sets(scenario, last_round=loss.from_round - 1)
        quorum = greatest_quorum(sets.keys() - {loss.hospital}, sets)
        stranded = [node for node in sets if not is_quorum_slice(sets[node], quorum)]
        if quorum and stranded:
            yield (
                f"{_format_nodes(stranded)} will stay behind from round {loss.from_round} on: "
                f"{loss.hospital} cannot vote while it lacks its key, and the other votes do not "
                f"suffice; choose quorum sets that do not depend on {loss.hospital}"
            )


def _list_planned_sets(scenario: Scenario, last_round: float = inf) -> Iterator[QuorumSets]:
    """Yield the founders' quorum sets, and those after each change if all changes pass."""
    quorum_sets: QuorumSets = declared_quorum_sets(scenario.protocol, scenario.founders)
    yield quorum_sets
    for notice in sorted(scenario.notices, key=lambda notice: notice.from_round):
        if isinstance(notice, MembershipChange) and notice.from_round <= last_round:
            quorum_sets = declared_after(notice, quorum_sets)
            yield quorum_sets


@lru_cache(maxsize=16)
def _describe_risk(protocol: str, quorum_sets: tuple[tuple[NodeId, QuorumSet], ...]) -> str:
    """Describe a quorum whose votes do not satisfy some hospital's quorum set; empty if none."""
    if protocol in ("scp", "authority"):  # the vote of an authority suffices for all
        return ""
    from tclearn.consensus.quorums.analysis import Fbas, UndecidedError, deadline, find_unconvinced

    try:
        unconvinced = find_unconvinced(Fbas(dict(quorum_sets)), deadline.after(_SEARCH_STEPS_MAX))
    except UndecidedError:
        return "there are too many quorums to check that each satisfies every hospital"
    if unconvinced is None:
        return ""
    quorum = _format_nodes(unconvinced.quorum)
    return f"the quorum {{{quorum}}} does not satisfy {_format_nodes(unconvinced.nodes)}"


def _format_nodes(nodes: Iterable[NodeId]) -> str:
    return abbreviate_names(sorted(nodes, key=natural_sort_key), _NAMES_MAX)
