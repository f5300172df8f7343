"""The nodes of a trial: each protocol's machine, with or without judging around it."""

from collections.abc import Callable
from functools import lru_cache

from tclearn.consensus.messages import Agreement, Justified, Node, Output
from tclearn.consensus.protocols.authority import trusting_only
from tclearn.consensus.quorums.bitsets import Trust
from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.consensus.validity import JudgingNode, Timeouts
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..engine.node_config import Me
from ..engine.nodes import unjudged
from ..engine.protocols import protocol_kind
from .trial import Trial

_KEPT = 4
"""Compiled coalitions that are kept for the next replication of a study."""


@lru_cache(maxsize=_KEPT)
def _compile(quorum_sets: tuple[tuple[NodeId, QuorumSet], ...]) -> Trust:
    return Trust(dict(quorum_sets))


def trust_of(quorum_sets: QuorumSets) -> Trust:
    """The compiled quorum sets, shared by all nodes and by the replications of a cell."""
    return _compile(tuple(sorted(quorum_sets.items(), key=lambda item: item[0])))


def counted_sets(trial: Trial) -> QuorumSets:
    """The quorum sets by which decisions count: all trust the authority, if there is one."""
    if trial.protocol != "authority":
        return trial.quorum_sets
    return trusting_only(authority_of(trial), trial.hospitals)


def authority_of(trial: Trial) -> NodeId:
    """The certifying node of the protocol `authority`."""
    return trial.authority or trial.hospitals[0]


def node_of(
    trial: Trial,
    declared: Trust,
    node: NodeId,
    own: QuorumSet | None,
    justified: Callable[[int, Digest], None],
) -> Node:
    """Make a new or recovering node of a trial.

    It runs with the quorum set `own`, if given, instead of its declared one. `justified` is called
    with slot and value when the verdicts justify a value.
    """
    trust = declared if own is None else trust_of({**trial.quorum_sets, node: own})
    waits = trial.waits
    wait_us = waits.view_us if trial.protocol == "pbft" else waits.ballot_us
    counted = trust_of(counted_sets(trial)) if trial.protocol == "authority" else trust
    me = Me(node, counted, wait_us, authority_of(trial), waits.view_cap_us)
    inside = protocol_kind(trial.protocol).make(me, trial.arguments)
    if trial.mode == "bare":
        return unjudged(inside)
    timeouts = Timeouts(waits.proposal_us, waits.verdict_us)
    return _WatchedNode(node, trust, timeouts, inside, justified)


class _WatchedNode(JudgingNode):
    """A node that reports each value that it finds justified."""

    def __init__(
        self,
        node: NodeId,
        trust: Trust,
        timeouts: Timeouts,
        agreement: Agreement,
        report: Callable[[int, Digest], None],
    ) -> None:
        super().__init__(node, trust, timeouts, agreement)
        self._report = report

    def justify(self, event: Justified) -> tuple[Output, ...]:
        self._report(event.slot, event.value)
        return super().justify(event)
