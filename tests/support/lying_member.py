"""Ways in which one member rewrites its own folder of a run."""

import json
import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from tclearn.consensus.statements import Vote, signing_fields
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.envelope import Signed, sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.evidence.verify import Equivocation, encode_evidence
from tclearn.ledger.format.block import Block, RecordType, decode_block, encode_block
from tclearn.ledger.format.notice import Action, EvidenceNotice, Misconduct, Notice, membership
from tclearn.ledger.format.seal import Seal
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.frames import StoredRecord
from tclearn.ledger.storage.segments import read_records
from tests.corpus.attacks import write_segment
from tests.support.forge import Forge, grow, start


@dataclass(frozen=True)
class Rewritten:
    """A run that one hospital may rewrite."""

    run: Path
    liar: NodeId
    honest: Sequence[NodeId]

    @property
    def own(self) -> Path:
        return self.run / "ledger" / self.liar

    @cached_property
    def blocks(self) -> Sequence[Block]:
        """What the liar has recorded."""
        records = read_records(self.own)
        return [decode_block(each.payload)[0] for each in records if isinstance(each, StoredRecord)]

    def write(self, blocks: Sequence[Block], name: str | None = None) -> None:
        directory = self.run / "ledger" / (name or self.liar)
        shutil.rmtree(directory, ignore_errors=True)
        write_segment(directory, list(map(encode_block, blocks)))

    def accuse(self, evidence: Equivocation) -> None:
        (self.run / "evidence").mkdir(exist_ok=True)
        (self.run / "evidence" / "0.cbor").write_bytes(encode_evidence(evidence))


def unsigned(case: Rewritten, notice: Notice) -> tuple[list[Block], ChainState]:
    """The genesis and a notice that nobody has signed."""
    genesis, state = case.blocks[0], start(case.blocks[0])
    exhibit = sha256(b"no file") if isinstance(notice, EvidenceNotice) else None
    kind = RecordType.EVIDENCE if isinstance(notice, EvidenceNotice) else RecordType.MEMBERSHIP
    core = Forge().core(state, kind, notice)
    blocks = [genesis, Block(core, Seal(exhibit=exhibit))]
    return blocks, grow(state, blocks[-1])


def another_key(case: Rewritten) -> None:
    """Forge a key replacement for an honest member, and frame it with the new key."""
    forge, victim = Forge(), case.honest[0]
    member = replace(forge.member(victim, 7), witness_key=start(case.blocks[0]).logs[victim])
    blocks, state = unsigned(case, membership(Action.REPLACE, victim, "", member))
    for _ in range(10):
        core = forge.core(
            replace(state, voters=tuple(state.members.nodes)), RecordType.REJECTED, None
        )
        blocks.append(Block(core, Seal()))
        state = grow(state, blocks[-1])
    case.write(blocks)
    chain_id, quorum_set = state.chain_id, state.members.digests[victim]

    def signed(value: Digest) -> Signed[Vote]:
        vote = Vote(3, value)
        label, fields = signing_fields(vote, state.launch_id, victim, quorum_set)
        return Signed(vote, victim, sign_value(forge.brought[victim], label, fields))

    case.accuse(Equivocation(chain_id, signed(sha256(b"a")), signed(sha256(b"b"))))  # type: ignore[arg-type]


def a_record_against_another(case: Rewritten) -> None:
    notice = EvidenceNotice(Misconduct.EQUIVOCATION, (case.honest[0],), sha256(b"x"))
    case.write(unsigned(case, notice)[0])


def another_coalition(case: Rewritten) -> None:
    """Write another coalition's ledger into the liar's folder and into invented replicas."""
    forge = Forge(count=7)
    names = sorted([*case.honest, *forge.nodes][: len(forge.nodes)])
    forge.keys = dict(zip(names, forge.keys.values(), strict=True))
    forge.witness_keys = dict(zip(names, forge.witness_keys.values(), strict=True))
    forge.nodes = tuple(names)
    forge.quorum_sets = dict.fromkeys(forge.nodes, forge.quorum_set(forge.nodes))
    blocks = forge.blocks()
    for name in (case.liar, *(f"a{number}" for number in range(9))):
        case.write(blocks, name)
    votes = (Vote(1, sha256(each)) for each in (b"a", b"b"))
    case.accuse(forge.equivocation(case.honest[0], *votes))


def no_seals(case: Rewritten) -> None:
    case.write(
        [
            case.blocks[0],
            *(Block(each.core, Seal(exhibit=each.seal.exhibit)) for each in case.blocks[1:]),
        ]
    )


def half_of_it(case: Rewritten) -> None:
    case.write(case.blocks[: len(case.blocks) // 2])


def in_another_order(case: Rewritten) -> None:
    case.write([case.blocks[0], *case.blocks[:0:-1]])


def nothing(case: Rewritten) -> None:
    shutil.rmtree(case.own)


def a_folder_for_a_file(case: Rewritten) -> None:
    shutil.rmtree(case.own)
    (case.own / "00000000.seg").mkdir(parents=True)


def junk_beside_it(case: Rewritten) -> None:
    for name in ("checkpoint", "signstate", "witness"):
        (case.own / name).unlink(missing_ok=True)
        (case.own / name).write_bytes(b"junk")


def a_false_summary(case: Rewritten) -> None:
    summary = {"replicas": None, "accused": dict.fromkeys(case.honest, 1)}
    (case.run / "run.json").write_text(json.dumps(summary))
    case.write(case.blocks[:1])


WAYS: Sequence[Callable[[Rewritten], None]] = (
    another_key,
    a_record_against_another,
    another_coalition,
    no_seals,
    half_of_it,
    in_another_order,
    nothing,
    a_folder_for_a_file,
    junk_beside_it,
    a_false_summary,
)
