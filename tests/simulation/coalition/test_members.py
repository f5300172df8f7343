"""Members that come, go and change keys while a coalition learns, under every protocol."""

from collections import defaultdict
from dataclasses import replace
from itertools import count
from pathlib import Path
from random import Random
from shutil import rmtree
from typing import Any

import pytest

from tclearn.config.errors import ScenarioError, SimulationError
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.envelope import sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import private_key
from tclearn.ledger.audit import Judgement
from tclearn.ledger.format.attestation import required_attestations
from tclearn.ledger.format.block import decode_block, encode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.notice import MembershipNotice, OpinionNotice, membership
from tclearn.ledger.format.seal import NodeSeal
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.wire.messages import MissedAnswer, NoticeMessage
from tclearn.simulation.consensus_only.trial import PROTOCOLS, build_trial
from tclearn.simulation.engine.host import Host
from tests.support.campaign import tries
from tests.support.engine import SMALL, Run, check_harmless, crash, faults, run

pytestmark = pytest.mark.slow

LIFE = 20
"""Changes that are asked for in one life of a coalition."""
DECIDED = tries(60, 450)
"""Changes of members that are decided under faults."""
H1, H2, H3, H4, H5 = (NodeId(f"hospital-{number}") for number in range(1, 6))
NO_BASELINES = "training: {epochs: 1, baselines: none}"
UNDER_PBFT = NO_BASELINES + "\nprotocol: {name: pbft}"
"""PBFT needs fewer messages, and serves where the course of consensus does not matter."""


def notice(kind: str, hospital: str, from_round: int, **more: Any) -> dict[str, Any]:
    return {"kind": kind, "hospital": hospital, "from_round": from_round, **more}


CHANGES = [notice("join", H5, 1), notice("leave", H1, 2), notice("rotate", H2, 2)]


def about(found: Run) -> list[str]:
    return [row.about for row in found.outcome.rounds if row.about]


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_members_come_go_and_change_keys_under_every_protocol(
    tmp_path: Path, protocol: str
) -> None:
    more = {"authority": H3} if protocol == "authority" else {}
    section = {"name": protocol, **more}
    found = run(tmp_path, rounds=6, hospitals=5, protocol=section, notices=CHANGES)
    check_harmless(found)
    assert found.report.judgement is Judgement.VALID
    assert set(about(found)) == {f"join of {H5}", f"leave of {H1}", f"rotate of {H2}"}
    heights = {row.about: row.height for row in found.outcome.rounds if row.about}
    since = heights[f"join of {H5}"]
    leading = {row.proposer for row in found.outcome.rounds if row.height > since}
    gone = {row.proposer for row in found.outcome.rounds if row.height > heights[f"leave of {H1}"]}
    assert H5 in leading
    assert H1 not in gone
    for block in found.blocks(H2):  # who decides is who was a member then
        voters = {vote.node for vote in block.seal.votes}
        assert H5 not in voters or block.core.height > since
        assert H1 not in voters or block.core.height <= heights[f"leave of {H1}"]


def test_a_change_that_too_many_oppose_is_turned_down_and_asked_for_no_more(
    tmp_path: Path,
) -> None:
    joining = notice("join", H5, 1, against=[H1, H2])
    found = run(tmp_path, UNDER_PBFT, rounds=3, hospitals=5, notices=[joining])
    check_harmless(found)
    (row,) = (row for row in found.outcome.rounds if row.about)
    assert (row.type.value, dict(row.reject_reasons)) == ("rejected", {"opposed": 2})
    assert found.report.judgement is Judgement.VALID  # the log of who was turned down included


def stolen(
    said: MembershipNotice, turn: int, launch_id: Digest
) -> tuple[MembershipNotice, NodeSeal]:
    """The same with a thief's key in the place of the one that it brings, signed by the thief."""
    thief = private_key(Algorithm.ED25519, sha256(b"thief"))
    assert said.member is not None
    keys = replace(said.member, voting_key=thief.public_key)
    asked = membership(said.action, said.node, "", keys)
    (needed,) = required_attestations(asked, launch_id, turn, launch_id)
    return asked, NodeSeal(said.node, sign_value(thief, needed.label, needed.fields))


def test_a_forged_notice_that_comes_first_keeps_no_place_of_a_true_one(tmp_path: Path) -> None:
    """Before each request somebody sends another in the same name: with his key, or unsigned."""

    def forged(host: Host, _: str, message: Any) -> list[Any]:
        if not isinstance(message, NoticeMessage):
            return [message]
        said, seal = message.notice, replace(message.seal, signature=bytes(64))
        if isinstance(said, MembershipNotice) and said.member:
            launch_id = host.payload.replica.state.launch_id  # type: ignore[attr-defined]
            said, seal = stolen(said, message.turn, launch_id)
        return [replace(message, notice=said, seal=seal), message]

    asked = [notice("join", H5, 1), notice("replace", H2, 2), notice("leave", H1, 3)]
    found = run(tmp_path, UNDER_PBFT, rounds=7, hospitals=5, notices=asked, change=forged)
    check_harmless(found)
    assert found.report.judgement is Judgement.VALID
    changes = [(row.type.value, row.about) for row in found.outcome.rounds if row.about]
    expected = {f"join of {H5}", f"replace of {H2}", f"leave of {H1}"}
    assert sorted(changes) == [("membership", each) for each in sorted(expected)]
    (replaced,) = (row.height for row in found.outcome.rounds if row.about == f"replace of {H2}")
    voted = {b.core.height for b in found.blocks(H3) if H2 in {v.node for v in b.seal.votes}}
    assert not voted & set(range(3, replaced + 1))
    assert max(voted) > replaced


def test_quorum_sets_that_would_let_members_decide_apart_are_refused_with_two_quorums(
    tmp_path: Path,
) -> None:
    four = [H1, H2, H3, H4]
    whole = {"default": {"threshold": 3, "validators": four}}
    pairs: dict[str, Any] = {
        str(each): {"threshold": 2, "validators": [H1, H2]} for each in (H1, H2)
    }
    apart = {**pairs, "default": {"threshold": 2, "validators": [H3, H4]}}
    found = run(
        tmp_path,
        hospitals=5,
        protocol={"rule": "quorum-sets", "quorum_sets": whole},
        notices=[notice("join", H5, 1, quorum_sets=apart)],
    )
    check_harmless(found)
    (row,) = (row for row in found.outcome.rounds if row.about)
    (reason,) = row.reject_reasons
    assert reason.startswith("NO_INTERSECTION")
    assert f"{{{H1}, {H2}}} and {{{H3}, {H4}}}" in reason
    assert len(found.outcome.rounds) == 4  # two models, the refusal, the end


def test_whom_a_notice_does_not_name_trusts_whom_it_did(tmp_path: Path) -> None:
    old = {"threshold": 3, "validators": [H1, H2, H3, H4]}
    new = {"threshold": 4, "validators": [H1, H2, H3, H4, H5]}
    asked = [
        notice("join", H5, 1, quorum_sets={H5: new}),
        notice("trust", H1, 2, quorum_sets={H1: new}),
    ]
    declared = {"rule": "quorum-sets", "quorum_sets": {"default": old}}
    found = run(tmp_path, hospitals=5, protocol=declared, notices=asked)
    check_harmless(found)
    assert sorted(row.about for row in found.outcome.rounds if row.about) == [
        f"join of {H5}",
        f"trust of {H1}",
    ]
    for each in asked:
        left_out = each | {"quorum_sets": {H2: new}}
        with pytest.raises(ScenarioError, match=f"missing '{each['hospital']}'; give its"):
            run(tmp_path / "refused", hospitals=5, protocol=declared, notices=[left_out])


@pytest.mark.parametrize("is_forged", [False, True])
@pytest.mark.parametrize("protocol", ["scp", "pbft"])
def test_a_strict_newcomer_joins_the_true_certificates_of_its_peers(
    tmp_path: Path, protocol: str, is_forged: bool
) -> None:
    true_voters: defaultdict[int, set[str]] = defaultdict(set)

    def forge(host: Any, sender: str, message: Any) -> list[Any]:
        """The first peer replaces a vote by one in the newcomer's name."""
        if not isinstance(message, MissedAnswer):
            return [message]
        if not is_forged or sender != H1:
            for payload, _ in message.blocks:
                block, _ = decode_block(payload)
                true_voters[block.core.height] |= {vote.node for vote in block.seal.votes}
            return [message]
        blocks = []
        for payload, files in message.blocks:
            block, _ = decode_block(payload)
            *votes, last = block.seal.votes[:3]
            seal = replace(block.seal, votes=(*votes, replace(last, node=H5)))
            blocks.append((encode_block(replace(block, seal=seal)), files))
        return [replace(message, blocks=tuple(blocks))]

    old = {"threshold": 3, "validators": [H1, H2, H3, H4]}
    strict = {"threshold": 4, "validators": [H1, H2, H3, H4, H5]}
    declared = {"name": protocol, "rule": "quorum-sets", "quorum_sets": {"default": old}}
    asked = [notice("join", H5, 1, quorum_sets={H5: strict})]
    keys = {"rounds": 1, "hospitals": 5, "protocol": declared, "notices": asked}
    refusals = []
    # Which votes a peer records depends on timing, so no single seed is sure to need the pool.
    for seed in range(1, 9):
        folder = tmp_path / str(seed)
        folder.mkdir()
        true_voters.clear()
        found = run(folder, NO_BASELINES, change=forge, seed=seed, **keys)
        *founders, newcomer = found.outcome.instances
        if not newcomer.ended and protocol != "scp":
            # Only the lack of a vote in all true certificates together may leave it behind.
            assert 0 < len(true_voters[newcomer.height + 1]) < 4
            assert all(row.ended for row in founders)
            assert {found.verdicts[name] for name in ("agreement", "validity", "chain")} == {"held"}
            assert not found.outcome.accused
            assert not found.report.findings
            continue
        check_harmless(found)
        assert all(row.ended for row in found.outcome.instances)
        refusals += found.lines("refuse", H5)
    if is_forged or protocol != "scp":  # under SCP, its own late vote completes any certificate
        assert refusals


def random_life(seed: int) -> dict[str, Any]:
    """Changes of members by chance, while somebody lies, and others stop or are cut off."""
    dice = Random(seed)
    names = [f"hospital-{number}" for number in range(1, 7)]
    dice.shuffle(names)
    guests, away, notices = names[4:], {*names[4:]}, []
    for number in range(LIFE):  # four stay: of fewer no rule bears a liar
        chosen = dice.choice([*names, *guests, *guests])
        kind = "join" if chosen in away else "rotate"
        if chosen in guests and kind == "rotate" and dice.random() < 0.7:
            kind = "leave"
        if kind != "rotate":
            away ^= {chosen}
        notices.append(notice(kind, chosen, 1 + number // 4))
    liar, *others = dice.sample(names, 3)
    at_us = [dice.randint(100_000, 9_000_000) for _ in range(2)]
    cut = {"kind": "partition", "groups": [others[:1], [n for n in names if n != others[0]]]}
    troubles = [
        [crash(others[1], at_us[0], at_us[0] + dice.randint(100_000, 2_000_000))],
        [cut | {"start": f"{at_us[1]} us", "heal": f"{at_us[1] + 900_000} us"}],
        faults(f"{{kind: {dice.choice(['twin', 'equivocate'])}, hospital: {liar}}}"),
    ]
    return {
        "seed": seed,
        "rounds": 1 + LIFE // 4,
        "hospitals": sorted(names),
        "protocol": {"name": dice.choice(["scp", "majority", "pbft"]), "catch_up": "500 ms"},
        "notices": notices,
        "faults": [each for trouble in dice.sample(troubles, 2) for each in trouble],
    }


@pytest.mark.campaign
def test_whoever_comes_and_goes_no_two_hospitals_ever_part(tmp_path: Path) -> None:
    """Random changes under faults; what the protocol `majority` never promised is termination."""
    decided = 0
    for seed in count():
        folder = tmp_path / str(seed)
        found = run(folder, NO_BASELINES, **random_life(seed))
        broken = {name: each for name, each in found.verdicts.items() if each == "violated"}
        if found.coalition.genesis.core.body.protocol == "majority":  # type: ignore[union-attr]
            broken.pop("termination", None)
        assert not broken, (random_life(seed), broken)
        assert not [each for each in found.report.findings if not each.culprits]
        decided += len(about(found))
        rmtree(folder)
        if decided >= DECIDED:
            return


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("{kind: join, hospital: hospital-9, from_round: 1}", "unknown hospital 'hospital-9'"),
        ("{kind: leave, hospital: hospital-1, from_round: 3}", "at most 2, found 3"),
        (
            (
                "{kind: replace, hospital: hospital-1, from_round: 1}, "
                "{kind: leave, hospital: hospital-1, from_round: 2}"
            ),
            "remove its other changes",
        ),
        ("{kind: trust, hospital: hospital-1, from_round: 1}", "requires rule 'quorum-sets'"),
        ("{kind: vanish, hospital: hospital-1, from_round: 1}", "notices.0.kind"),
    ],
)
def test_a_notice_that_makes_no_sense_is_one_sentence(text: str, sentence: str) -> None:
    with pytest.raises(ScenarioError) as raised:
        parse(f"{SMALL}notices: [{text}]", "small.yaml")
    assert sentence in str(raised.value)
    assert len(str(raised.value).splitlines()) == 1


@pytest.mark.parametrize(
    ("rest", "sentence"),
    [
        ("protocol: {rule: 3/4}", "needs the 'majority', 'two-thirds' or"),
        (
            (
                "proof: {norm_bound: 1.0}\nprotection: {aggregation: he-threshold}\n"
                "training: {scheme: fedavg}"
            ),
            "homomorphic encryption needs a fixed membership",
        ),
    ],
)
def test_where_members_have_to_stay_nobody_leaves(rest: str, sentence: str) -> None:
    text = SMALL.replace("training: {epochs: 1}\n", "")
    leaves = f"notices: [{{kind: leave, hospital: {H1}, from_round: 1}}]"
    with pytest.raises(ScenarioError, match=sentence):
        parse(f"{text}{leaves}\n{rest}\n", "small.yaml")


def test_somebody_founds_the_coalition() -> None:
    joins = ", ".join(f"{{kind: join, hospital: hospital-{n}, from_round: 1}}" for n in range(1, 5))
    with pytest.raises(ScenarioError, match="at least one must be a founding member"):
        parse(f"{SMALL}notices: [{joins}]", "small.yaml")


def test_agreement_alone_refuses_changes_of_members() -> None:
    scenario = parse(f"{SMALL}notices: [{{kind: leave, hospital: {H1}, from_round: 1}}]", "x")
    with pytest.raises(SimulationError, match="cannot change members"):
        build_trial(scenario)


# Models found bad, opinions, consent


def test_a_bad_model_is_found_and_the_coalition_goes_back(tmp_path: Path) -> None:
    """Nobody checks candidates; one hospital looks back, and the others see for themselves."""
    found = run(
        tmp_path,
        UNDER_PBFT,
        rounds=5,
        hospitals=4,
        validation={"checks": []},
        faults=faults("{kind: poison, hospital: hospital-2, attack: sign-flip, factor: 20}"),
        notices=[notice("roll-back", H3, 3, reason="worse on our patients")],
    )
    (back,) = (row for row in found.outcome.rounds if row.type.value == "roll-back")
    assert back.about == f"back to 1, says {H3}"
    assert back.accept_count >= 3
    assert found.report.judgement is Judgement.VALID
    model = next(block.core.body for block in found.blocks(H1) if block.core.height == 1)
    after = next(b for b in found.blocks(H1) if b.core.height == back.height + 1).core.body
    assert after.base == model.model.tensors  # type: ignore[union-attr]


def test_nobody_goes_back_from_a_good_model(tmp_path: Path) -> None:
    """A liar says that the first model was better; whoever looks for itself refuses."""
    found = run(tmp_path, UNDER_PBFT, rounds=3, notices=[notice("roll-back", H3, 2)])
    assert not about(found)  # an honest hospital does not even ask


def test_experts_rate_the_same_model_and_patients_keep_their_word(tmp_path: Path) -> None:
    notices = [notice("opinion", each, 2) for each in (H1, H2, H4)]
    notices += [notice("opinion", H3, 2, rating="1 %"), notice("withdraw", H2, 1, fraction="50 %")]
    training = {"epochs": 1, "scheme": "fedavg", "baselines": "none"}
    found = run(tmp_path, UNDER_PBFT, rounds=4, training=training, notices=notices)
    check_harmless(found)
    bodies = [block.core.body for block in found.blocks(H1)]
    opinions = [each for each in bodies if isinstance(each, OpinionNotice)]
    assert len(opinions) == 4
    assert len({each.model for each in opinions}) == 1
    assert {each.expert: each.rating for each in opinions}[H3] == 10_000
    (leaving,) = (each for each in bodies if isinstance(each, MembershipNotice))
    since = bodies.index(leaving)
    counts = [
        entry.sample_count
        for body in bodies[since:]
        if isinstance(body, ModelCandidate)
        for entry in body.updates
        if entry.author == H2
    ]
    assert counts
    assert set(counts) == {leaving.remaining}


@pytest.mark.parametrize("protocol", ["pbft", "scp"])
def test_after_a_fork_evidence_is_judged_by_the_keys_of_its_own_branch(
    tmp_path: Path, protocol: str
) -> None:
    """hospital-1 changes its key on one branch alone, or at another height of each."""
    for seed in (4, 6):
        found = run(
            tmp_path / str(seed),
            seed=seed,
            rounds=4,
            protocol={"name": protocol, "proposal_timeout": "2 s"},
            faults=[{"kind": "split", "faulty": 2}],
            notices=[{"kind": "rotate", "hospital": "hospital-1", "from_round": 2}],
        )
        assert found.verdicts["agreement"] == "violated"
        assert found.verdicts["accountability"] == "held", seed
