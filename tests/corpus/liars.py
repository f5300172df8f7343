"""Liars who write beside sound replicas: other members, keys, genesis blocks, heads and evidence.

A world is what an honest coalition has recorded, perhaps with proof against one of its members. Its
liars are a minority that is no quorum by itself. They write what they like into their own folders,
into those of twins and strangers, into `blobs/`, `evidence/` and `run.json`; they have their own
keys, and any key that was given up. What the others hold stays as it is.
"""

import json
import shutil
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from random import Random

from tclearn.consensus.quorums.sets import greatest_quorum, majority_of, two_thirds_of
from tclearn.consensus.statements import NO_CANDIDATE, Verdict, Vote
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import StoreError
from tclearn.ledger.evidence.reading import read_genesis_file
from tclearn.ledger.evidence.verify import Equivocation, encode_evidence
from tclearn.ledger.format.block import Block, RecordType, core_hash, encode_block
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.checkpoint import format_note
from tclearn.ledger.format.notice import Action, EvidenceNotice, Misconduct, Notice, membership
from tclearn.ledger.format.record import frame
from tclearn.ledger.format.seal import Seal, VerdictSeal
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.segments import segment_path
from tclearn.ledger.transparency.anchor import Anchor
from tests.support.forge import ROW_COUNT, Forge, grow, model_bytes, start

from .attacks import cosigned, head, put_blob, resealed, write_segment

Lie = Callable[["Case"], None]


@dataclass(frozen=True)
class World:
    """What a coalition has recorded."""

    forge: Forge
    """All keys that are in force."""
    replicas: Mapping[NodeId, Sequence[Block]]
    """What each member has written."""
    culprits: frozenset[NodeId]
    """Whom it convicts."""
    lost: Forge | None = None
    """Signs with keys that were replaced."""

    @property
    def nodes(self) -> Sequence[NodeId]:
        return tuple(self.replicas)

    @property
    def anchor(self) -> Anchor:
        return Anchor(core_hash(next(iter(self.replicas.values()))[0].core), ())


@dataclass
class Case:
    """A run of a world in which some lie."""

    run: Path
    world: World
    liars: Sequence[NodeId]
    rng: Random

    @property
    def honest(self) -> Sequence[NodeId]:
        return [each for each in self.world.nodes if each not in self.liars]

    @property
    def victim(self) -> NodeId:
        """Somebody honest."""
        return self.rng.choice(self.honest)

    def folders(self) -> list[str]:
        """Some folders that are no honest hospital's."""
        liar, victim = self.rng.choice(self.liars), self.victim
        names = [liar, f"{liar}.twin", f"{victim}.twin", "a", "h99", "z.z", "Ü b", "[bold]x"]
        return self.rng.sample(names, self.rng.randint(1, 4))

    def begins_anew(self, name: str) -> bool:
        """Whether a folder begins with a false genesis; if it has none, whether any folder does."""
        false = {}
        for folder in (self.run / "ledger").iterdir():
            with suppress(StoreError, OSError):
                genesis = read_genesis_file(segment_path(folder, 0))
                false[folder.name] = core_hash(genesis.core) != self.world.anchor.chain_id
        return false.get(name, any(false.values()))

    def put(self, name: str, blocks: Sequence[Block]) -> None:
        shutil.rmtree(self.run / "ledger" / name, ignore_errors=True)
        write_segment(self.run / "ledger" / name, list(map(encode_block, blocks)))

    def accuse(self, evidence: Equivocation) -> None:
        """Put evidence among that which the coalition kept."""
        folder = self.run / "evidence"
        folder.mkdir(exist_ok=True)
        name = f"{self.rng.choice('0az')}-{self.rng.randrange(1000)}.cbor"
        (folder / name).write_bytes(encode_evidence(evidence))


# Worlds


def calm(rng: Random) -> World:
    """Nobody has lied."""
    forge = _forge(rng)
    blocks = forge.blocks()
    return World(forge, dict.fromkeys(forge.nodes, blocks), frozenset())


def two_faced(rng: Random) -> World:
    """One member judged a model one way for some, and the other way for the others."""
    forge = _forge(rng)
    blocks, liar = forge.blocks(), forge.nodes[-1]
    number = len(forge.nodes) // 2
    faces = [[*blocks], [*blocks]]
    core, judged = blocks[1].core, candidate_digest(blocks[1].core.body)  # type: ignore[arg-type]
    for face, accept in zip(faces, (True, False), strict=True):
        others = [each for each in blocks[1].seal.verdicts if each.node != liar]
        said = forge.verdict(core, liar, judged, accept=accept)
        face[1] = resealed(blocks[1], verdicts=(*others, said))
    replicas = {node: faces[at >= number] for at, node in enumerate(forge.nodes)}
    return World(forge, replicas, frozenset({liar}))


def forked(rng: Random) -> World:
    """The leader of five proposed two models to two sides, and voted for both."""
    forge = Forge(count=5, quorum_set=majority_of, label=f"fork{rng.randrange(3)}")
    genesis = forge.genesis()
    liar = start(genesis).leader
    h2, h3, h4, h5 = (each for each in forge.nodes if each != liar)
    sides = [(h2, h3, liar), (h4, h5, liar)]
    one, other = (
        [genesis, forge.decided(at, sorted(side))] for at, side in enumerate(sides, start=1)
    )
    replicas = {liar: one, h2: one, h3: one, h4: other, h5: other}
    return World(forge, dict(sorted(replicas.items())), frozenset({liar}))


def recorded(rng: Random) -> World:
    """The coalition has recorded evidence against one member, and goes on."""
    forge = _forge(rng)
    liar, genesis = forge.nodes[-1], forge.genesis()
    lie = forge.equivocation(liar, Vote(1, sha256(b"a")), Vote(1, sha256(b"b")))
    blocks = [genesis, forge.evidence(start(genesis), lie, genesis)]
    blocks.append(forge.absent(grow(start(genesis), blocks[1])))
    return World(forge, dict.fromkeys(forge.nodes, blocks), frozenset({liar}))


def rekeyed(rng: Random) -> World:
    """A member has lost its key, and a liar has found it."""
    forge = Forge(label=f"rekeyed{rng.randrange(3)}")
    lost = replace(forge, keys=dict(forge.keys))
    owner, genesis = forge.nodes[1], forge.genesis()
    state = start(genesis)
    blocks = [
        genesis,
        forge.notice(state, membership(Action.REPLACE, owner, "", forge.member(owner))),
    ]
    state = grow(state, blocks[-1])
    forge.follow(state)
    for make in (forge.absent, forge.absent):
        blocks.append(make(state))
        state = grow(state, blocks[-1])
    return World(forge, dict.fromkeys(forge.nodes, blocks), frozenset(), lost)


def _forge(rng: Random) -> Forge:
    quorum_set = rng.choice((majority_of, two_thirds_of))
    protocol = rng.choice(("majority", "scp", "pbft"))
    return Forge(
        rng.choice((4, 5, 5, 7)),
        round_count=1,
        protocol=protocol,
        quorum_set=quorum_set,
        label=f"{rng.randrange(10**6)}",
    )


WORLDS = (calm, two_faced, forked, recorded, rekeyed)


def liars_of(world: World, rng: Random) -> Sequence[NodeId]:
    """The culprits and perhaps others, as long as they are a minority and no quorum."""
    liars = set(world.culprits)
    sets = world.forge.quorum_sets
    for each in rng.sample(world.nodes, len(world.nodes)):
        more = liars | {each}
        few = 2 * len(more) < len(world.nodes) and not greatest_quorum(frozenset(more), sets)
        if few and (not liars or rng.random() < 0.5):
            liars = more
    return sorted(liars)


def files(world: World) -> Mapping[str, bytes]:
    """What every member has, and the files that they share, by their place in a run."""
    blobs = [*map(model_bytes, range(world.forge.round_count + 1)), *world.forge.exhibits]
    named = {sha256(each).hex(): each for each in blobs}
    return {
        **{f"blobs/sha256/{name[:2]}/{name}": each for name, each in named.items()},
        **{
            f"ledger/{node}/00000000.seg": b"".join(frame(encode_block(each)) for each in blocks)
            for node, blocks in world.replicas.items()
        },
    }


# Lies


def another_chain(case: Case) -> None:
    """A coalition of its own, whose members have honest names too, convicts one of these."""
    forge = _invented(case.rng.randrange(3))
    for name in case.folders():
        case.put(name, forge.blocks())
    _accused(case, forge, case.victim)


def a_key_for_another(case: Case) -> None:
    """A notice that nobody signed gives somebody a key, and this says two things."""
    forge, state, blocks = _beginning(case)
    victim = case.rng.choice((case.victim, NodeId("h99")))
    action = Action.REPLACE if victim in state.members.nodes else Action.JOIN
    notice = membership(action, victim, "", forge.member(victim, 7))
    if action is Action.JOIN:
        notice = replace(notice, remaining=ROW_COUNT)
    state = _unsigned(forge, state, blocks, notice)
    forge.follow(state)
    core = forge.accepted(state, model_bytes(1)).core
    judged = candidate_digest(forge.model(state, model_bytes(1)))
    for name, accept in zip(case.folders(), (True, False, True, False), strict=False):
        said = forge.verdict(core, victim, judged, accept=accept)
        case.put(name, [*blocks, Block(core, Seal(verdicts=(said,)))])
    _accused(case, forge, victim)


def a_coalition_made_over(case: Case) -> None:
    """Notices that nobody signed give every honest hospital another key; these decide from then on.

    The last block has a quorum of signatures, and two faces in it convict somebody.
    """
    forge, state, blocks = _beginning(case)
    for node in case.honest:
        if node in state.members.nodes:
            state = _unsigned(
                forge, state, blocks, membership(Action.REPLACE, node, "", forge.member(node, 7))
            )
            forge.follow(state)
    core = forge.absent(state).core
    block = forge.seal(core, accepting=(), voters=forge.nodes)
    victim = case.victim
    for name, reason in zip(
        case.folders(), ("deadline", "other", "deadline", "other"), strict=False
    ):
        said = Verdict(core.slot, NO_CANDIDATE, False, reason, ())
        seal = VerdictSeal(
            victim, NO_CANDIDATE, False, reason, (), forge.sign(victim, said, core.chain)
        )
        others = [each for each in block.seal.verdicts if each.node != victim]
        verdicts = sorted((*others, seal), key=lambda each: each.node)
        case.put(name, [*blocks, resealed(block, verdicts=tuple(verdicts))])
    _accused(case, forge, victim)


def a_stolen_key(case: Case) -> None:
    """Whoever found a key that was replaced shows a chain on which it never was."""
    lost = case.world.lost
    if lost is None:
        return another_chain(case)
    owner, blocks = lost.nodes[1], [lost.genesis()]
    state = grow(start(blocks[0]), lost.absent(start(blocks[0])))
    blocks.append(Block(lost.absent(start(blocks[0])).core, Seal()))
    core = lost.absent(replace(state, voters=lost.nodes)).core
    for name, reason in zip(case.folders(), ("a", "b", "a", "b"), strict=False):
        said = Verdict(core.slot, NO_CANDIDATE, False, reason, ())
        seal = VerdictSeal(
            owner, NO_CANDIDATE, False, reason, (), lost.sign(owner, said, core.chain)
        )
        case.put(name, [*blocks, Block(core, Seal(verdicts=(seal,)))])
    return None


def a_record_of_its_own(case: Case) -> None:
    """Evidence that is none stands in a record that nobody signed, with empty ones behind it."""
    forge, state, blocks = _beginning(case)
    named = case.rng.choice((*case.liars, case.victim))
    notice = EvidenceNotice(Misconduct.EQUIVOCATION, (named,), sha256(b"x"))
    state = _unsigned(forge, state, blocks, notice)
    for _ in range(case.rng.randrange(8)):
        blocks.append(Block(forge.absent(state).core, Seal()))
        state = grow(state, blocks[-1])
    for name in case.folders():
        case.put(name, blocks)


def a_branch_of_their_own(case: Case) -> None:
    """The liars decide alone, with the keys that they have."""
    forge, state, blocks = _beginning(case)
    for _ in range(case.rng.randint(1, 5)):
        core = forge.absent(state).core
        blocks.append(forge.seal(core, accepting=(), voters=case.liars))
        state = grow(state, blocks[-1])
    for name in case.folders():
        case.put(name, blocks)


def a_changed_copy(case: Case) -> None:
    """What somebody honest holds, with other seals: no hash covers them."""
    blocks = list(case.world.replicas[case.victim])
    at = case.rng.randrange(1, len(blocks))
    change = case.rng.choice(("votes", "verdicts", "exhibit"))
    seal = blocks[at].seal
    if change == "exhibit" and seal.exhibit is not None:
        put_blob(case.run, b"nothing")
        blocks[at] = resealed(blocks[at], exhibit=sha256(b"nothing"))
    elif change != "exhibit":
        blocks[at] = resealed(blocks[at], **{change: getattr(seal, change)[:1]})
    for name in case.folders():
        case.put(name, blocks[: case.rng.randint(1, len(blocks))])


def no_ledger(case: Case) -> None:
    """Nothing, or something that cannot be read."""
    for name in case.folders():
        folder = case.run / "ledger" / name
        shutil.rmtree(folder, ignore_errors=True)
        segment = folder / "00000000.seg"
        match case.rng.randrange(7):
            case 0:
                pass
            case 1:
                folder.mkdir()
            case 2:
                segment.mkdir(parents=True)
            case 3:
                write_segment(folder, [b"no record"])
            case 4:
                write_segment(folder, [])
                segment.write_bytes(case.rng.randbytes(99))
            case 5:
                payload = encode_block(case.world.replicas[case.victim][0])
                place = payload.index(b"version") + len(b"version")
                write_segment(folder, [payload[:place] + b"\x09" + payload[place + 1 :]])
            case _:
                folder.mkdir()
                segment.symlink_to("nowhere")


def heads_and_guards(case: Case) -> None:
    """Files beside a ledger that are not what they are called."""
    forge = case.world.forge
    for name in case.folders():
        folder = case.run / "ledger" / name
        folder.mkdir(exist_ok=True)
        liar = case.rng.choice(case.liars)
        note = cosigned(forge, head(case.world.replicas[liar], liar), [liar])
        file = case.rng.choice(("checkpoint", "signstate", "witness", "notes.txt"))
        content = case.rng.choice((format_note(note), b"", b"TCL1", case.rng.randbytes(50)))
        if (folder / file).exists():
            continue
        if case.rng.random() < 0.2:
            (folder / file).mkdir()
        else:
            (folder / file).write_bytes(content)


def false_evidence(case: Case) -> None:
    """Files against somebody honest: by other keys, by given up ones, by changed names, by none."""
    forge, victim = case.world.forge, case.victim
    slot = case.rng.randint(2, 9)
    pair = Vote(slot, sha256(b"a")), Vote(slot, sha256(b"b"))
    if case.world.lost is not None:
        case.accuse(case.world.lost.equivocation(forge.nodes[1], *pair))
    lie = forge.equivocation(case.liars[0], *pair)
    renamed = (replace(each, node=victim) for each in (lie.first, lie.second))
    case.accuse(Equivocation(lie.chain_id, *renamed))
    for number in range(case.rng.randrange(5)):
        (case.run / "evidence" / f"{number}.cbor").write_bytes(case.rng.randbytes(number))


def changed_files(case: Case) -> None:
    """The files that the coalition shares are gone, or others."""
    blobs = case.run / "blobs"
    files = sorted(path for path in blobs.rglob("*") if path.is_file())
    for path in case.rng.sample(files, case.rng.randint(0, len(files))):
        if case.rng.random() < 0.5:
            path.unlink()
        else:
            path.write_bytes(b"other")
    if case.rng.random() < 0.2:
        (blobs / "sealed").touch()


def a_false_summary(case: Case) -> None:
    """`run.json` accuses somebody, or is none."""
    accusing = json.dumps({"replicas": None, "accused": {case.victim: ["x"], "\ud800": 1}})
    texts = (accusing, "{", '{"replicas": {}, "verdicts": 5}', "[" * 5000)
    (case.run / "run.json").write_text(case.rng.choice(texts))


LIES: Sequence[Lie] = (
    another_chain,
    a_key_for_another,
    a_coalition_made_over,
    a_stolen_key,
    a_record_of_its_own,
    a_branch_of_their_own,
    a_changed_copy,
    no_ledger,
    heads_and_guards,
    false_evidence,
    changed_files,
    a_false_summary,
)


@cache
def _invented(number: int) -> Forge:
    """A coalition that a liar has made up."""
    forge = Forge(count=3 + number, label=f"invented{number}")
    forge.blocks()
    return forge


def _accused(case: Case, forge: Forge, node: NodeId) -> None:
    if node in forge.keys:
        said = (Vote(1, sha256(each)) for each in (b"a", b"b"))
        case.accuse(forge.equivocation(node, *said))


def _beginning(case: Case) -> tuple[Forge, ChainState, list[Block]]:
    """A part of the true chain, and a forge that may go on with it."""
    forge = replace(case.world.forge, keys=dict(case.world.forge.keys), brought={})
    blocks = list(case.world.replicas[case.victim])
    blocks = blocks[: case.rng.randint(1, len(blocks))]
    state = start(blocks[0])
    for at, block in enumerate(blocks[1:], start=1):
        if block.core.type is RecordType.END:
            blocks = blocks[:at]
            break
        state = grow(state, block)
    return forge, state, blocks


def _unsigned(forge: Forge, state: ChainState, blocks: list[Block], notice: Notice) -> ChainState:
    """Go on with a notice that nobody has signed."""
    exhibit = sha256(b"no file") if isinstance(notice, EvidenceNotice) else None
    blocks.append(Block(forge.notice(state, notice).core, Seal(exhibit=exhibit)))
    state = grow(state, blocks[-1])
    return replace(state, voters=tuple(state.members.nodes))
