"""Attacks that no replica alone shows: two faces in the seals of several, and a copy for one."""

from collections.abc import Mapping, Sequence

from tclearn.consensus.quorums.sets import quorum_set_digest
from tclearn.consensus.statements import Ballot, Externalized, Verdict
from tclearn.ledger.format.block import Block, core_hash
from tclearn.ledger.format.seal import VerdictSeal
from tests.support.forge import Forge

from .attacks import H1, H4, Attack, Scene, resealed, whole


def told(
    forge: Forge, blocks: Sequence[Block], *, contrary: bool = False, signed: bool = True
) -> list[Block]:
    """The same blocks with a verdict of h4 on each model: what the others say, or the contrary."""
    found = []
    for block in blocks:
        height, seals = block.core.height, block.seal.verdicts
        if height in (1, 2):
            accept = seals[0].accept is not contrary
            reason = "ok" if accept else "backdoor"
            said = Verdict(height, seals[0].candidate, accept, reason, seals[0].scores)
            signature = forge.sign(H4, said, block.core.chain) if signed else bytes(64)
            seal = VerdictSeal(H4, said.candidate, accept, reason, said.scores, signature)
            block = resealed(block, verdicts=(*seals, seal))
        found.append(block)
    return found


def verdicts_in_two_replicas(scene: Scene) -> None:
    """Every replica is sound; h4 accepts for h1 and h2 what it rejects for h3 and itself."""
    forge, blocks = scene.forge, scene.blocks
    whole(scene.run, forge, told(forge, blocks), ["h1", "h2"])
    whole(scene.run, forge, told(forge, blocks, contrary=True), ["h3", "h4"])


def votes_in_two_replicas(scene: Scene) -> None:
    """h1 committed one value in two ballots: the record is the same, its signatures differ."""
    forge = Forge(protocol="scp", round_count=scene.forge.round_count)
    genesis, first, *rest = forge.blocks()
    value, quorum_set = core_hash(first.core), quorum_set_digest(forge.quorum_sets[H1])
    said = Externalized(first.core.slot, quorum_set, Ballot(3, value), 5)
    vote = forge.vote(H1, said, first.core.chain)
    other = resealed(first, votes=(vote, *first.seal.votes[1:]))
    whole(scene.run, forge, [genesis, first, *rest], ["h1", "h2"])
    whole(scene.run, forge, [genesis, other, *rest], ["h3", "h4"])


def replica_copied_without_its_head(scene: Scene) -> None:
    """No finding: two hospitals may hold the same bytes. That nobody signed these is said."""
    whole(scene.run, scene.forge, scene.blocks, ["h1", "h2", "h3"])
    scene.put(scene.blocks, "h4")


FACES: Mapping[str, Attack] = {
    each.__name__: each
    for each in (verdicts_in_two_replicas, votes_in_two_replicas, replica_copied_without_its_head)
}
