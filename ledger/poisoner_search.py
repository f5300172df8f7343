"""The search for a poisoner among masked updates: a state machine that the chain drives.

Masking hides whose update spoiled a rejected model. So the search first demands a *direction
proof*, that an update does not oppose the gradient on the shared validation set. If models are
still rejected, it sums smaller *groups* of hospitals to narrow down the suspects.

| stage | contributors | after an accepted model | after a rejected model | after no model |
|---|---|---|---|---|
| idle | all | idle | direction | idle |
| direction | those with a direction proof | suspend the missing | groups, if any | idle |
| groups | exactly one group | clear the group | next group | next group |
| suspension | all except the suspects | direction, in the end | direction | direction |

After the last group, the hospitals that were not cleared are suspended. A suspect is not convicted:
it still votes and leads, and returns without a vote. Source: docs/spec/quiet-attackers.md.
"""

from dataclasses import dataclass, replace
from enum import StrEnum

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .format.update_rules import SearchRule
from .group_testing import draw_groups


class SearchStage(StrEnum):
    """The stage of the search, which determines who may contribute to the next round."""

    IDLE = "idle"
    DIRECTION = "direction"
    GROUPS = "groups"
    SUSPENSION = "suspension"


@dataclass(frozen=True, slots=True)
class Roster:
    """The hospitals that could contribute if there were no search."""

    nodes: frozenset[NodeId]
    """Members that are not excluded and hold the keys of the epoch."""
    threshold: int
    """The minimum number of updates in a sum, which is a quorum. A tested group may be smaller."""
    colluders: int
    """f: the number of colluders to withstand, which is the number of members minus a quorum."""
    seed: Digest
    """The seed from which the groups are drawn: the chain id."""

    @property
    def spare(self) -> int:
        """The number of hospitals that can be left out."""
        return len(self.nodes) - self.threshold


@dataclass(frozen=True, slots=True)
class Search:
    """The state of the search between two rounds."""

    stage: SearchStage = SearchStage.IDLE
    """The current stage, which determines who may contribute to the next round."""
    uncleared: frozenset[NodeId] = frozenset()
    """Authors of the last rejected model that may have poisoned it."""
    count: int = 0
    """Rounds in this stage; while idle, rejected models since the last accepted one."""
    groups: tuple[frozenset[NodeId], ...] = ()
    """The groups that remain to be tested."""

    @property
    def needs_direction(self) -> bool:
        """Whether updates of the next round need a direction proof."""
        return self.stage is SearchStage.DIRECTION

    @property
    def suspects(self) -> frozenset[NodeId]:
        """The hospitals that are suspended."""
        if self.stage is not SearchStage.SUSPENSION:
            return frozenset()
        return self.uncleared

    def admits(self, node: NodeId) -> bool:
        """Whether a hospital may contribute to the next round."""
        if self.groups:
            return node in self.groups[0]
        return node not in self.suspects

    def authors_min(self, threshold: int) -> int:
        """The minimum number of updates in the next sum: the tested group, or `threshold`."""
        if not self.groups:
            return threshold
        return len(self.groups[0])


def search_after(
    search: Search, rule: SearchRule, roster: Roster, authors: frozenset[NodeId], *, accepted: bool
) -> Search:
    """The state after a round; ``authors`` are those of its model, and empty without one."""
    continued = replace(search, count=search.count + 1)
    match search.stage:
        case SearchStage.IDLE:
            if not authors:
                return search
            if accepted:
                return Search()
            if continued.count >= rule.after:
                return Search(SearchStage.DIRECTION, authors)
            return continued
        case SearchStage.DIRECTION:
            if not authors:  # perhaps too few honest updates meet the rule
                return Search()
            if not accepted:
                groups = draw_groups(authors, roster.colluders, roster.spare, roster.seed)
                stage = SearchStage.GROUPS if groups else SearchStage.DIRECTION
                return Search(stage, authors, groups=groups)
            # The model became acceptable without these authors, which makes them suspects.
            if missing := (search.uncleared & roster.nodes) - authors:
                return Search(SearchStage.SUSPENSION, missing)
            if continued.count < rule.round_count:
                return continued
            return Search()
        case SearchStage.GROUPS:
            return _after_group(search, roster, authors if accepted else frozenset())
        case SearchStage.SUSPENSION:
            if not accepted:
                return Search(SearchStage.DIRECTION, search.uncleared | authors)
            if continued.count < rule.round_count:
                return continued
            return Search(SearchStage.DIRECTION, search.uncleared)


def _after_group(search: Search, roster: Roster, cleared: frozenset[NodeId]) -> Search:
    """The state after the test of one group, which clears its authors if its model is accepted.

    Groups without an uncleared hospital are skipped. After the last group, the uncleared hospitals
    are suspended if a sum can spare them. Otherwise the search goes back to direction proofs.
    """
    uncleared = search.uncleared - cleared
    groups = tuple(group for group in search.groups[1:] if group & uncleared)
    if groups:
        return Search(SearchStage.GROUPS, uncleared, groups=groups)
    if 0 < len(uncleared) <= roster.spare:
        return Search(SearchStage.SUSPENSION, uncleared)
    return Search(SearchStage.DIRECTION, uncleared)


def end_infeasible_stage(search: Search, roster: Roster) -> Search:
    """End a stage that lacks contributors, because hospitals left, were excluded or lack keys."""
    incomplete = any(group - roster.nodes for group in search.groups)
    if incomplete or (search.suspects and len(search.suspects & roster.nodes) > roster.spare):
        return Search(SearchStage.DIRECTION, search.uncleared)
    return search
