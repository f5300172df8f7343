"""Level L2: finds verdicts that contradict their own scores. This needs neither data nor models."""

from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..evidence.files import FalseVerdict
from ..evidence.verdicts import find_contradiction
from ..format.block import Block
from ..format.seal import VerdictSeal, sealed_verdict
from ..seal_verification import signature_check
from ..signatures import Verify
from .accusation import Accusation
from .finding import Finding
from .replica import FINDING_COUNT_MAX, ReplicaAudit


class FalseVerdicts:
    """Collects accusations for the verdicts that contradict their own scores, in all replicas."""

    def __init__(self, verify: Verify) -> None:
        self._verify = verify
        self._by_signer: dict[tuple[Digest, NodeId], dict[int, Accusation]] = {}
        """By launch id and hospital, the first false verdict of each slot that it really signed."""

    @property
    def by_culprit(self) -> dict[tuple[Digest, NodeId], list[Accusation]]:
        """The accusations by launch id and hospital: one per slot, `FINDING_COUNT_MAX` at most."""
        return {signer: list(by_slot.values()) for signer, by_slot in self._by_signer.items()}

    def hear(self, replica: ReplicaAudit, block: Block) -> None:
        """Accuse the signer of each verdict in a block's seal that contradicts its own scores."""
        slot = block.core.slot
        for seal in block.seal.verdicts:
            why = find_contradiction(seal, block.core)
            if why is None:
                continue
            by_slot = self._by_signer.setdefault((replica.keys.launch_id, seal.node), {})
            is_new = slot not in by_slot and len(by_slot) < FINDING_COUNT_MAX
            if is_new and self._is_signed(replica, seal, block):
                by_slot[slot] = _accuse(replica, block, seal.node, why)

    def _is_signed(self, replica: ReplicaAudit, seal: VerdictSeal, block: Block) -> bool:
        """Whether a member signed the verdict; a forged one must not displace a signed one."""
        slot = block.core.slot
        context = replica.keys.seal_context_at(slot).under(block.seal.nonce)
        if seal.node not in context.members.nodes or not replica.keys.is_head_certified:
            return False
        signed: Signed[Statement] = Signed(sealed_verdict(seal, slot), seal.node, seal.signature)
        return self._verify(signature_check(Code.BAD_SIGNATURE, signed, context)) is None


def _accuse(replica: ReplicaAudit, block: Block, node: NodeId, why: str) -> Accusation:
    slot = block.core.slot
    finding = Finding(
        code=Code.FALSE_VERDICT,
        level="L2",
        node=replica.name,
        height=slot,
        file=replica.file,
        offset=None,
        expected=f"a verdict of {node} that follows from its scores",
        found=f"one that {why}",
    )
    return Accusation(node, FalseVerdict(block, node), f"verdict-{slot}-{node}", finding, replica)
