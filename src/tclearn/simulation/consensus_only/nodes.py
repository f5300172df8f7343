"""Builds the nodes of a consensus-only run (trial), with or without validation of candidates."""

from collections.abc import Callable
from functools import lru_cache

from tclearn.consensus.messages import Agreement, Justified, Node, Output
from tclearn.consensus.protocols.authority import authority_quorum_sets
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.consensus.validity import Timeouts, ValidatingNode
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..engine.node_config import Me
from ..engine.nodes import WithoutLastTimer, as_bare_node
from ..engine.protocols import protocol_kind
from .trial import Trial

_KEPT = 4
"""The number of compiled coalitions that are cached for the next replication of a study."""


@lru_cache(maxsize=_KEPT)
def _compile(quorum_sets: tuple[tuple[NodeId, QuorumSet], ...]) -> CompiledQuorumSets:
    return CompiledQuorumSets(dict(quorum_sets))


def compile_trial_trust(quorum_sets: QuorumSets) -> CompiledQuorumSets:
    """The compiled quorum sets, shared by all nodes and by the replications of a cell."""
    return _compile(tuple(sorted(quorum_sets.items(), key=lambda item: item[0])))


def counted_sets(trial: Trial) -> QuorumSets:
    """The quorum sets by which decisions count: all trust the authority, if there is one."""
    if trial.protocol != "authority":
        return trial.quorum_sets
    return authority_quorum_sets(authority_of(trial), trial.hospitals)


def authority_of(trial: Trial) -> NodeId:
    """The node that decides under the `authority` protocol."""
    return trial.authority or trial.hospitals[0]


def build_trial_node(
    trial: Trial,
    declared: CompiledQuorumSets,
    node: NodeId,
    own: QuorumSet | None,
    justified: Callable[[int, Digest], None],
    watch: Callable[[Agreement], Agreement] = lambda agreement: agreement,
) -> Node:
    """Make a new or recovering node of a trial.

    It runs with the quorum set `own`, if given, instead of its declared one. `justified` is called
    with slot and value when the verdicts justify a value. `watch` may wrap the agreement.
    """
    trust = declared if own is None else compile_trial_trust({**trial.quorum_sets, node: own})
    waits = trial.waits
    wait_us = waits.view_us if trial.protocol == "pbft" else waits.ballot_us
    counted = compile_trial_trust(counted_sets(trial)) if trial.protocol == "authority" else trust
    me = Me(node, counted, wait_us, authority_of(trial), waits.view_cap_us)
    agreement = watch(protocol_kind(trial.protocol).make(me, trial.arguments))
    if trial.mode == "bare":
        return as_bare_node(agreement)
    timeouts = Timeouts(waits.proposal_us, waits.verdict_us)
    judging = _WatchedNode(node, trust, timeouts, agreement, justified)
    return judging if trial.ledger == "none" else WithoutLastTimer(judging)


class _WatchedNode(ValidatingNode):
    """A node that reports each value that it finds justified."""

    def __init__(
        self,
        node: NodeId,
        trust: CompiledQuorumSets,
        timeouts: Timeouts,
        agreement: Agreement,
        report: Callable[[int, Digest], None],
    ) -> None:
        super().__init__(node, trust, timeouts, agreement)
        self._report = report

    def justify(self, event: Justified) -> tuple[Output, ...]:
        self._report(event.slot, event.value)
        return super().justify(event)
