"""Builds the consensus nodes that a scenario specifies."""

from typing import cast

from tclearn.config.schema.sections import ProtocolSection
from tclearn.consensus.messages import (
    Agreement,
    CancelTimer,
    Input,
    Node,
    Output,
    Record,
    Restorable,
    SetTimer,
)
from tclearn.consensus.protocols.scp.timeouts import BALLOT_TIMER
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.statements import COUNTER_MAX, Confirm, Prepare
from tclearn.consensus.validity import Timeouts, ValidatingNode
from tclearn.crypto.keys.identity import NodeId

from .node_config import Me
from .protocols import protocol_kind


def configure_node(protocol: ProtocolSection, node: NodeId, trust: CompiledQuorumSets) -> Me:
    """The configuration of a hospital's protocol under a scenario."""
    return Me(node, trust, protocol.round_timeout_us, protocol.authority)


def agreement(protocol: ProtocolSection, node: NodeId, trust: CompiledQuorumSets) -> Restorable:
    """Build a hospital's state machine for the scenario's consensus protocol, for a full run."""
    return protocol_kind(protocol.name, ledger=True).make(
        configure_node(protocol, node, trust), protocol.arguments
    )


def build_judging_node(
    protocol: ProtocolSection, node: NodeId, trust: CompiledQuorumSets
) -> ValidatingNode:
    """Build a hospital's consensus node: its agreement protocol, wrapped in model validation."""
    timeouts = Timeouts(protocol.proposal_timeout_us, protocol.vote_timeout_us)
    return ValidatingNode(node, trust, timeouts, agreement(protocol, node, trust))


def as_bare_node(agreement: Agreement) -> Node:
    """Use an agreement as a node without validation; only for a payload without candidates."""
    return cast(Node, agreement)


class WithoutLastTimer:
    """An SCP node that sets no timer at the highest ballot counter, which attackers can force.

    As in stellar-core, that timer runs for half an hour, and then does nothing. A run would wait
    for it before it concludes that it has halted.
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._exhausted_slot = 0
        """The last slot in which the node has reached the last counter."""

    def step(self, event: Input, /) -> tuple[Output, ...]:
        """Process one input, as the node does."""
        outputs = list(self._node.step(event))
        for index, output in enumerate(outputs):
            match output:
                case Record(statement=Prepare() | Confirm() as statement):
                    if statement.ballot.counter == COUNTER_MAX:
                        self._exhausted_slot = statement.slot
                case SetTimer(slot=self._exhausted_slot) if output.timer == BALLOT_TIMER:
                    outputs[index] = CancelTimer(output.slot, output.timer)
                case _:
                    pass
        return tuple(outputs)
