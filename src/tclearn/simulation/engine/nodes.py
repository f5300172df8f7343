"""Builds the consensus nodes that a scenario specifies."""

from typing import cast

from tclearn.config.schema.sections import ProtocolSection
from tclearn.consensus.messages import Agreement, Node, Restorable
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.validity import Timeouts, ValidatingNode
from tclearn.crypto.keys.identity import NodeId

from .node_config import Me
from .protocols import protocol_kind


def configure_node(protocol: ProtocolSection, node: NodeId, trust: CompiledQuorumSets) -> Me:
    """The configuration of a hospital's protocol under a scenario."""
    return Me(node, trust, protocol.round_timeout_us, protocol.authority)


def agreement(protocol: ProtocolSection, node: NodeId, trust: CompiledQuorumSets) -> Restorable:
    """The agreement machine that a scenario specifies for a full run."""
    return protocol_kind(protocol.name, ledger=True).make(
        configure_node(protocol, node, trust), protocol.arguments
    )


def build_judging_node(
    protocol: ProtocolSection, node: NodeId, trust: CompiledQuorumSets
) -> ValidatingNode:
    """A hospital's consensus node: verdicts on the candidate, around an agreement."""
    timeouts = Timeouts(protocol.proposal_timeout_us, protocol.vote_timeout_us)
    return ValidatingNode(node, trust, timeouts, agreement(protocol, node, trust))


def as_bare_node(agreement: Agreement) -> Node:
    """An agreement as a node without judging: only for a payload that proposes no candidate."""
    return cast(Node, agreement)
