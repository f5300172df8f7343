"""Rounds whose updates are hidden, and attacks on what may be opened of them.

All but the last ask the rules of the chain alone (level L1).
"""

from collections.abc import Callable, Mapping
from copy import copy
from dataclasses import replace
from itertools import combinations

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.body import Candidate
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.data_blocks import DataStatement
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.guide import GuidedStep, GuideRule
from tclearn.ledger.format.notice import Action, membership
from tclearn.ledger.format.protection import EpochRule
from tclearn.ledger.format.update_rules import SearchRule
from tclearn.ledger.state import ChainState
from tests.support.forge import Forge, grow, model_bytes, model_file, small_rule, start

from .attacks import Attack, Scene, put_blob, state_before
from .judge import LEVEL

REKEY_EVERY = 2
"""Rounds of learning that the keys of an epoch serve for."""


def hiding(count: int = 4) -> Forge:
    """A coalition that hides its updates."""
    made = Forge(count=count, norm=small_rule(count))
    body = made.founding.body
    assert isinstance(body, Genesis)
    made.founded = replace(
        made.founding, body=replace(body, epochs=EpochRule(REKEY_EVERY, masks=True))
    )
    return made


def _pairs(members: tuple[NodeId, ...]) -> bytes:
    return b"".join(sha256("".join(pair).encode()) for pair in combinations(members, 2))


def keys(forge: Forge, state: ChainState, **changes: object) -> EpochCandidate:
    """New keys of all members, and what is wrong with them."""
    members = tuple(sorted(state.members.nodes))
    pairs = _pairs(members)
    number = 1 if state.epoch is None else state.epoch.candidate.number + 1
    slots = 2 * REKEY_EVERY + len(members)
    made = EpochCandidate(number, state.height + 2, slots, members, pairs, sha256(b"files"))
    return replace(made, **changes)  # type: ignore[arg-type]


def epoch(forge: Forge, state: ChainState, **changes: object) -> Block:
    """A record of new keys."""
    return recorded(forge, state, RecordType.EPOCH, keys(forge, state, **changes))


def entries(forge: Forge, count: int | None = None) -> tuple[UpdateEntry, ...]:
    """Proven updates of the first so many hospitals."""
    nodes = forge.nodes[:count]
    return tuple(UpdateEntry(node, sha256(node.encode()), 90, sha256(b"proof")) for node in nodes)


def collection(
    forge: Forge, state: ChainState, count: int | None = None, **changes: object
) -> Block:
    """A record that collects hidden updates, and what is wrong with it."""
    of = sha256(b"no keys") if state.epoch is None else state.epoch.value
    made = CollectionCandidate(state.model.tensors, of, entries(forge, count), sha256(b"masked"))
    return recorded(forge, state, RecordType.COLLECTED, replace(made, **changes))


def model(forge: Forge, state: ChainState, **changes: object) -> ModelCandidate:
    """What the updates of the collection before make."""
    file, base = model_file(model_bytes(1)), state.model.tensors
    made = ModelCandidate(file, base, "fedavg", 1, entries(forge), sha256(b"total"), state.head)
    return replace(made, **changes)  # type: ignore[arg-type]


def recorded(forge: Forge, state: ChainState, kind: RecordType, body: Candidate) -> Block:
    """A record that all agree on."""
    return forge.seal(forge.core(state, kind, body), accepting=forge.voters)


Step = Callable[[Forge, ChainState], Block]
"""Makes the next record."""


def accepted(**changes: object) -> Step:
    """A model after a collection, and what is wrong with it."""
    return lambda forge, state: recorded(
        forge, state, RecordType.ACCEPTED, model(forge, state, **changes)
    )


def _leave(forge: Forge, state: ChainState) -> Block:
    notice = membership(Action.LEAVE, forge.nodes[1], "moves away")
    return recorded(forge, state, RecordType.MEMBERSHIP, notice)


def attack(forge: Forge, *steps: Step) -> Attack:
    """Write a chain of which the last record may break a rule."""

    def write(scene: Scene) -> None:
        (scene.run / LEVEL).write_text("L1")
        own = copy(forge)  # members may change as the chain grows
        blocks = [own.genesis()]
        for step in steps:
            blocks.append(step(own, state_before(blocks, len(blocks))))
        scene.put(blocks)

    return write


def _of_two(forge: Forge, state: ChainState) -> Block:
    return collection(forge, state, 2)


def _on_another_model(forge: Forge, state: ChainState) -> Block:
    return collection(forge, state, base=sha256(b"another"))


def _with_a_direction(forge: Forge, state: ChainState) -> Block:
    """No search is under way that asks for one."""
    return collection(forge, state, direction=sha256(b"direction"))


def _with_data_statements(forge: Forge, state: ChainState) -> Block:
    """The coalition keeps no blocks of data."""
    stated = (replace(each, data=DataStatement(sha256(b"records"))) for each in entries(forge))
    return collection(forge, state, updates=tuple(stated))


def _of_other_keys(forge: Forge, state: ChainState) -> Block:
    return collection(forge, replace(state, epoch=None))


def keys_with(**changes: object) -> Step:
    """New keys, and what is wrong with them."""
    return lambda forge, state: epoch(forge, state, **changes)


def _keys_of(*members: NodeId) -> Step:
    """New keys of other hospitals, with a commitment of each pair of them."""
    return lambda forge, state: epoch(forge, state, members=members, pairs=_pairs(members))


def _without_its_files(scene: Scene) -> None:
    """Authors sign for pledges that are none; what was masked and the proofs are not there."""
    forge = HIDING
    genesis = forge.genesis()
    state = start(genesis)
    keyed = epoch(forge, state)
    scene.put([genesis, keyed, collection(forge, grow(state, keyed))])
    for node in forge.nodes:
        put_blob(scene.run, node.encode())


def _hiding_with(**changes: object) -> Forge:
    """A coalition that hides its updates, with other fields in its genesis."""
    forge = hiding()
    forge.founded = replace(forge.founding, body=replace(forge.founding.body, **changes))
    return forge


HIDING, FIVE, OPEN = hiding(), hiding(5), Forge(norm=small_rule())
_SEARCHING_IN_THE_OPEN = Forge(norm=replace(small_rule(), search=SearchRule(1, 1, 0)))
_GUIDE = GuideRule(sha256(b"root set"), (1,), weight=1, loss_tolerance_ppm=0, step_tolerance_ppm=0)
_GUIDED = _hiding_with(guide=_GUIDE)
_GUIDED_WITHOUT_PROOFS = _hiding_with(guide=_GUIDE, epochs=None, norm=None)
_SMALL_SLICES = dict.fromkeys(HIDING.nodes, QuorumSet(2, HIDING.nodes))
_WITH_A_STRANGER = (*HIDING.nodes, NodeId("stranger"))
HIDDEN: Mapping[str, tuple[Attack, str]] = {
    f"hidden_{name}": (attack(forge, *steps), finding)
    for name, forge, steps, finding in (
        ("and_sound", HIDING, (epoch, collection, accepted()), ""),
        ("and_nothing_collected", HIDING, (epoch, accepted()), "BAD_COLLECTION h1 2"),
        (
            "model_of_no_collection",
            HIDING,
            (epoch, collection, accepted(collection=None)),
            "BAD_COLLECTION h1 3",
        ),
        (
            "model_of_fewer_updates",
            HIDING,
            (epoch, collection, accepted(updates=entries(HIDING, 3))),
            "BAD_COLLECTION h1 3",
        ),
        (
            "model_without_a_total",
            HIDING,
            (epoch, collection, accepted(total=None)),
            "BAD_NORM h1 3",
        ),
        (
            "model_with_a_count_under_a_fixed_bound",
            HIDING,
            (epoch, collection, accepted(short_count=1)),
            "BAD_NORM h1 3",
        ),
        (
            "update_of_a_member_without_keys",
            HIDING,
            (_keys_of(*HIDING.nodes[:3]), collection),
            "BAD_COLLECTION h1 2",
        ),
        ("updates_twice", HIDING, (epoch, collection, collection), "BAD_COLLECTION h1 3"),
        ("updates_of_two", HIDING, (epoch, _of_two), "BAD_COLLECTION h1 2"),
        ("updates_of_another_model", HIDING, (epoch, _on_another_model), "BAD_BASE h1 2"),
        ("updates_with_a_direction", HIDING, (epoch, _with_a_direction), "BAD_DIRECTION h1 2"),
        ("updates_with_data_statements", HIDING, (epoch, _with_data_statements), "BAD_DATA h1 2"),
        ("updates_before_any_keys", HIDING, (collection,), "BAD_EPOCH h1 1"),
        ("updates_under_other_keys", HIDING, (epoch, _of_other_keys), "BAD_EPOCH h1 2"),
        ("and_one_leaves", FIVE, (epoch, _leave, epoch), ""),
        ("and_keys_stay_when_one_leaves", FIVE, (epoch, _leave, collection), "BAD_EPOCH h1 3"),
        ("and_three_stay", HIDING, (epoch, _leave), "BAD_MEMBERSHIP h1 2"),
        ("keys_that_nobody_needs", HIDING, (epoch, epoch), "BAD_EPOCH h1 2"),
        ("keys_of_another_number", HIDING, (keys_with(number=2),), "BAD_EPOCH h1 1"),
        ("keys_from_another_slot_on", HIDING, (keys_with(since=3),), "BAD_EPOCH h1 1"),
        ("keys_for_too_long", HIDING, (keys_with(slot_count=999),), "BAD_EPOCH h1 1"),
        ("keys_of_too_few", HIDING, (_keys_of(*HIDING.nodes[:2]),), "BAD_EPOCH h1 1"),
        ("keys_of_a_stranger", HIDING, (_keys_of(*_WITH_A_STRANGER),), "BAD_EPOCH h1 1"),
        ("keys_without_a_pair", HIDING, (keys_with(pairs=bytes(32)),), "BAD_EPOCH h1 1"),
        ("keys_where_nothing_is", OPEN, (epoch,), "BAD_EPOCH h1 1"),
        ("search_where_nothing_is", _SEARCHING_IN_THE_OPEN, (), "BAD_GENESIS h1 0"),
        ("without_proofs", _hiding_with(norm=None), (), "BAD_GENESIS h1 0"),
        ("with_small_slices", _hiding_with(quorum_sets=_SMALL_SLICES), (), "BAD_GENESIS h1 0"),
        ("guide_where_nothing_is_proven", _GUIDED_WITHOUT_PROOFS, (), "BAD_GENESIS h1 0"),
        ("and_guided", _GUIDED, (epoch, collection, accepted(guide=GuidedStep(1, 1))), ""),
        (
            "and_guided_by_another_factor",
            _GUIDED,
            (epoch, collection, accepted(guide=GuidedStep(1, 2))),
            "BAD_GUIDE h1 3",
        ),
        ("where_nothing_is", OPEN, (collection,), "BAD_COLLECTION h1 1"),
        ("model_where_nothing_is", OPEN, (accepted(),), "BAD_COLLECTION h1 1"),
    )
} | {
    "hidden_without_files": (
        _without_its_files,
        ", ".join(["BLOB_MISSING - 2"] * 5 + ["BAD_PLEDGE - 2"] * 4),
    )
}
"""An attack and its exact findings: code, node, height."""
