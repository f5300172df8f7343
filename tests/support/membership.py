"""A ledger whose members change by notices."""

from dataclasses import replace
from pathlib import Path

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit import audit_run
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.notice import Action, Notice, membership
from tclearn.ledger.state import ChainState
from tests.support.forge import ROW_COUNT, Forge, grow, model_bytes, start

H1, H2, H3, H4, H5 = (NodeId(f"h{number}") for number in range(1, 6))


class Coalition:
    """A chain that grows, signed by whoever decides."""

    def __init__(self, forge: Forge) -> None:
        self.forge = forge
        self.blocks = [forge.genesis()]
        self.state: ChainState = start(self.blocks[0])

    def add(self, block: Block) -> None:
        self.state = grow(self.state, block)
        self.blocks.append(block)
        self.forge.follow(self.state)

    def notice(self, notice: Notice) -> None:
        self.add(self.forge.notice(self.state, notice))

    def join(self, node: NodeId) -> None:
        asking = membership(Action.JOIN, node, "", self.forge.member(node))
        self.notice(replace(asking, remaining=ROW_COUNT))

    def finish(self) -> None:
        for number in range(1, self.forge.round_count + 1):
            self.add(self.forge.accepted(self.state, model_bytes(number)))
        self.add(self.forge.end(self.state))


def codes(run: Path) -> set[tuple[str, int | None]]:
    return {(finding.code, finding.height) for finding in audit_run(run).findings}
