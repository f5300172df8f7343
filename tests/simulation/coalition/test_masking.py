"""Hidden updates in the whole engine: only sums are opened, and who spoils one is named."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from shutil import copytree
from typing import Any

import numpy as np
import pytest

from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import deal, nearest, payload_count, read_words, remove_mask
from tclearn.crypto.norm_proof import encode_payload
from tclearn.ledger.audit import Judgement, audit_run
from tclearn.ledger.evidence.verify import check_evidence, decode_evidence
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate, Pledge
from tclearn.ledger.format.norm import check_total, decode_proof_file, derive_proof_params
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.secure_aggregation import dispute
from tclearn.ledger.secure_aggregation import masking as collecting
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.ledger.secure_aggregation.keystore import EpochKeyStore
from tclearn.ledger.secure_aggregation.messages import AnswerMessage, SeedMessage
from tclearn.ledger.storage.blobs import KEY_FILE, BlobStore
from tclearn.ledger.storage.segments import EPOCH_KEYS_FILE
from tclearn.simulation.coalition.monitor.secrecy import SecrecyChecker
from tclearn.simulation.coalition.wire.messages import UpdateMessage
from tclearn.simulation.engine.findings import Invariant, Status
from tclearn.simulation.engine.host import Host
from tests.support.engine import Run, check_harmless, crash, crash_after, faults, run

pytestmark = pytest.mark.slow

UNDER_SCP = """
hospitals: 5
training: {epochs: 1, scheme: fedavg}
proof: {norm_bound: 0.5}
protection: {aggregation: masking}
protocol: {name: scp, proposal_timeout: 2 s}
"""
HIDDEN = UNDER_SCP.replace("scp", "pbft")
"""PBFT needs fewer messages, and serves where the course of consensus does not matter."""
FORGERY = (
    "{kind: poison, hospital: hospital-5, attack: scaling, factor: 50, forges: true, "
    "until_round: 1}"
)


def convicted(found: Run) -> dict[str, Misconduct]:
    """Whom the files of evidence of a run convict, and of what."""
    shown: dict[str, Misconduct] = {}
    for path in (found.folder / "evidence").iterdir():
        verdict = check_evidence(decode_evidence(path.read_bytes()), found.coalition.genesis)
        shown |= dict.fromkeys(map(str, verdict.culprits), verdict.misconduct)
    return shown


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> tuple[Run, list[UpdateMessage], list[Any]]:
    """A run in which nothing goes wrong, with what leaders and everybody were sent."""
    updates: list[UpdateMessage] = []
    others: list[Any] = []  # and when

    def listen(host: Host, _: str, message: Any) -> list[Any]:
        if isinstance(message, UpdateMessage):
            updates.append(message)
        elif isinstance(message, SeedMessage | AnswerMessage):
            others.append((host._context.clock.now_us, message))
        return [message]

    return run(tmp_path_factory.mktemp("whole"), UNDER_SCP, change=listen), updates, others


def test_only_sums_are_opened_and_the_audit_checks_them(whole: Any) -> None:
    found, updates, others = whole
    check_harmless(found)
    assert found.types == ["epoch", *["collected", "accepted"] * 2, "end"]
    assert found.report.judgement is Judgement.VALID
    assert found.report.counters.proofs == 10
    assert found.outcome.final_score > found.outcome.first_score
    assert len(updates) == 8
    assert all(not message.delta for message in updates)
    assert not any(isinstance(message, AnswerMessage) for _, message in others)


def test_no_seed_is_shown_before_its_owner_has_the_collection_on_its_ledger(whole: Any) -> None:
    """Else a leader would choose whose updates it opens when it has seen seeds."""
    found, _, others = whole
    recorded = {(line["at"], line["height"]): line["time_us"] for line in found.lines("append")}
    shown = [(at_us, each) for at_us, each in others if isinstance(each, SeedMessage)]
    assert len(shown) == 2 * 5 * 4
    assert all(recorded[each.author, each.slot - 1] < at_us for at_us, each in shown)


def secrecy(found: Run, *liars: str) -> SecrecyChecker:
    """What judges the secrecy of a run in which some would have lied."""
    norm, members = found.coalition.plan.norm, set(found.coalition.nodes)
    assert norm is not None
    files = BlobStore(found.folder / "blobs")
    checker = SecrecyChecker(norm, found.coalition.genesis, members, members - set(liars), files)
    checker.appended(next(each for each in found.blocks("hospital-1") if each.core.height == 1), 0)
    return checker


def keys_of(found: Run, node: str) -> EpochKeys:
    """What a hospital holds at the end."""
    kept = EpochKeyStore(found.folder / "ledger" / node / EPOCH_KEYS_FILE, NodeId(node), bytes(32))
    kept.close()
    assert kept.keys is not None
    return kept.keys


def test_secrecy_is_violated_once_liars_know_all_masks_of_an_honest_update(whole: Any) -> None:
    found, _, others = whole
    assert (found.verdicts["confidentiality"], found.verdicts["opening"]) == ("held", "held")
    checker = secrecy(found, "hospital-4", "hospital-5")
    for block in found.blocks("hospital-1"):
        checker.appended(block, 0)
    for _, message in others:
        checker.heard(message, 0)
    keys = keys_of(found, "hospital-1")
    # What is shown once a second leader has its turn is of the same sum.
    for partner, slot, status in (
        ("hospital-2", 3, Status.HELD),
        ("hospital-3", 4, Status.VIOLATED),
    ):
        pair = (NodeId(partner), keys.opening(NodeId(partner), 2))
        checker.heard(SeedMessage(slot, NodeId("hospital-1"), pairs=(pair,)), 7)
        finding = checker.findings()[Invariant.CONFIDENTIALITY]
        assert finding.status is status
    assert "hospital-1's update of slot 2" in finding.reason


def test_secrecy_is_violated_once_liars_can_open_a_smaller_sum(whole: Any) -> None:
    """Which they can when seeds that two authors share part the honest ones."""
    found, _, others = whole
    checker, name = secrecy(found, "hospital-5"), "hospital-{}".format
    for _, message in others:
        checker.heard(message, 0)
    for one, other in ((1, 3), (1, 4), (2, 3), (2, 4)):
        assert checker.findings()[Invariant.CONFIDENTIALITY].status is Status.HELD
        opening = keys_of(found, name(one)).opening(NodeId(name(other)), 2)
        shown = ((NodeId(name(other)), opening),)
        checker.heard(SeedMessage(3, NodeId(name(one)), pairs=shown), 7)
    finding = checker.findings()[Invariant.CONFIDENTIALITY]
    assert finding.status is Status.VIOLATED
    assert "sum of hospital-1 and hospital-2 alone" in finding.reason


def test_secrecy_is_violated_once_three_sums_of_one_slot_give_an_update(whole: Any) -> None:
    """Though any two of them differ in two honest ones."""
    found, _, _ = whole
    _, _, collected, *_ = found.blocks("hospital-1")
    checker, body, elsewhere = secrecy(found), collected.core.body, sha256(b"another branch")
    for pair, status in (((0, 1), Status.HELD), ((1, 2), Status.HELD), ((0, 2), Status.VIOLATED)):
        some = replace(body, updates=tuple(body.updates[each] for each in pair))
        core = replace(collected.core, prev=elsewhere, body=some)
        checker.appended(replace(collected, core=core), 7)
        finding = checker.findings()[Invariant.CONFIDENTIALITY]
        assert finding.status is status
    assert "reveal the update of hospital-1" in finding.reason


def test_a_sum_of_something_else_than_was_trained_is_noticed(whole: Any) -> None:
    found, _, _ = whole
    _, _, collected, accepted, *_ = found.blocks("hospital-1")
    checker = secrecy(found)
    for number, entry in enumerate(collected.core.body.updates):
        checker.submitted(2, entry, np.full(found.coalition.plan.norm.rule.length, number))
    checker.appended(collected, 0)
    checker.appended(accepted, 7)
    finding = checker.findings()[Invariant.OPENING]
    assert (finding.status, finding.time_us) == (Status.VIOLATED, 7)


def test_a_leader_opens_no_update_with_all_that_it_holds(whole: Any) -> None:
    """It knows the own seed of everybody, once shown, and its own seeds with all others."""
    found, updates, others = whole
    block = next(each for each in found.blocks("hospital-1") if each.core.height == 2)
    leader, rule = block.core.proposer, found.coalition.plan.norm.rule
    params, keys = derive_proof_params(rule), keys_of(found, leader)
    own = {each.author: each.own_seed for _, each in others if each.slot == 3}
    for message in (each for each in updates if each.slot == 2):
        author = message.entry.author
        words = read_words(message.payload, payload_count(params))
        assert words is not None
        known = {(str(author), str(leader)): keys.pair_seeds(2)[author]}
        guess = remove_mask(params, words, [own[author]], known).reshape(-1)
        bins = np.bincount((guess % (2**32 - 5)) >> 24, minlength=256)
        expected = len(guess) / 256
        assert ((bins - expected) ** 2 / expected).sum() < 255 + 5 * (2 * 255) ** 0.5
        assert np.abs(nearest(words)).mean() > 2**29


def test_no_masked_update_is_kept(whole: Any) -> None:
    found, updates, _ = whole
    names = {path.name for path in (found.folder / "blobs").rglob("*") if path.is_file()}
    assert not names & {sha256(each.payload).hex() for each in updates}


@pytest.mark.parametrize("what", ["masked", "pledge", "proof", "total"])
def test_a_changed_file_is_found(whole: Any, what: str) -> None:
    found, _, _ = whole
    blocks = list(found.blocks("hospital-1"))
    collection, model = blocks[2].core.body, blocks[3].core.body
    assert isinstance(collection, CollectionCandidate)
    assert isinstance(model, ModelCandidate)
    assert model.total is not None
    names = {
        "masked": collection.masked,
        "pledge": collection.updates[2].update,
        "proof": collection.updates[2].proof or b"",
        "total": model.total,
    }
    name = names[what].hex()
    path = found.folder / "blobs" / "sha256" / name[:2] / name
    content = path.read_bytes()
    path.chmod(0o600)
    path.write_bytes(content[:100] + bytes([content[100] ^ 1]) + content[101:])
    try:
        report = audit_run(found.folder)
    finally:
        path.write_bytes(content)
    assert {(each.code, each.height) for each in report.findings} == {
        ("BLOB_UNREADABLE", 3 if what == "total" else 2)
    }


@pytest.fixture(scope="module")
def forged(tmp_path_factory: pytest.TempPathFactory) -> Run:
    """A run in which one hospital hides another update than it proved, and the others go on."""
    protection = {"aggregation": "masking", "transport": "hybrid", "trust": "A"}
    folder = tmp_path_factory.mktemp("forged")
    return run(folder, HIDDEN, protection=protection, faults=faults(FORGERY), rounds=2)


@pytest.mark.parametrize("is_sealed", [False, True], ids=["in clear", "sealed"])
def test_one_bit_anywhere_in_any_file_is_found_and_the_file_named(
    tmp_path: Path, forged: Run, is_sealed: bool
) -> None:
    """Of models, sums, pledges, proofs and evidence, all at once."""
    if is_sealed:
        trusted = {"aggregation": "masking", "transport": "hybrid", "trust": "B"}
        found = run(tmp_path, HIDDEN, protection=trusted, faults=faults(FORGERY), rounds=2)
    else:
        found = replace(forged, folder=copytree(forged.folder, tmp_path / "run"))
    assert found.types[:3] == ["epoch", "collected", "evidence"]
    rng, named = np.random.default_rng(5), set()
    for path in (found.folder / "blobs/sha256").rglob("*"):
        if path.is_file() and path.stat().st_size:
            content = bytearray(path.read_bytes())
            content[rng.integers(len(content))] ^= 1 << rng.integers(8)
            path.chmod(0o600)
            path.write_bytes(content)
            named.add(str(path.relative_to(found.folder)))
    assert named
    assert {each.file for each in found.report.findings} == named


def test_an_auditor_without_the_key_of_sealed_files_checks_the_chain_alone(tmp_path: Path) -> None:
    trusted = {"aggregation": "masking", "transport": "hybrid", "trust": "B"}
    found = run(tmp_path, HIDDEN, protection=trusted, hospitals=4, rounds=1)
    assert found.report.judgement is Judgement.VALID
    assert found.report.counters.blobs > 0
    (found.folder / KEY_FILE).unlink()
    report = audit_run(found.folder)
    assert (report.judgement, report.findings) == (Judgement.INCOMPLETE, ())
    assert any("are encrypted" in each for each in report.not_ruled_out)


def test_each_malformed_part_of_a_hidden_round_is_refused_and_changes_nothing(
    tmp_path: Path,
) -> None:
    """Of every update and seed that arrives, broken ones come first."""

    def spoil(_: Host, __: str, message: Any) -> list[Any]:
        if isinstance(message, UpdateMessage):
            stranger = replace(message.entry, author=NodeId("nobody"))
            return [
                replace(message, signature=bytes(len(message.signature))),
                replace(message, base=sha256(b"another model")),
                replace(message, entry=stranger),
                replace(message, payload=b"\xff" * 4 + message.payload[4:]),  # p and more
                replace(message, payload=message.payload[:-4]),
                replace(message, pledge=message.pledge[:-1]),
                replace(message, proof=message.proof[:-1]),
                message,
            ]
        if isinstance(message, SeedMessage):
            held = ((message.author, 1, bytes(33)),)
            return [replace(message, own_seed=bytes(32)), replace(message, shares=held), message]
        return [message]

    found = run(tmp_path, HIDDEN, change=spoil, rounds=1)
    assert found.types == ["epoch", "collected", "accepted", "end"]
    assert found.outcome.as_expected, found.outcome.findings
    assert not found.outcome.accused
    refused = [line["reason"] for line in found.lines("refuse")]
    expected = {
        "expected a signature": 2 * 4,  # of the author, over this base
        "found nobody": 4,
        "BAD_PAYLOAD": 2 * 4,
        "BAD_PLEDGE": 4,
        "BAD_PROOF_FILE": 4,
    }
    assert {words: sum(words in each for each in refused) for words in expected} == expected
    assert any("expected the committed one" in each for each in refused)
    assert any("share of" in each for each in refused)


def test_who_hides_another_update_than_it_proved_is_named_and_nobody_else(forged: Run) -> None:
    assert forged.outcome.as_expected, forged.outcome.findings
    assert forged.types == [
        "epoch",
        "collected",
        "evidence",
        "epoch",
        "collected",
        "accepted",
        "end",
    ]
    assert convicted(forged) == {"hospital-5": Misconduct.OPENING}
    assert [each.node for each in forged.report.recorded] == ["hospital-5"]
    assert forged.outcome.rounds[4].authors == tuple(f"hospital-{n}" for n in (1, 2, 3, 4))
    assert forged.report.judgement is Judgement.VALID


@pytest.mark.parametrize("text", [UNDER_SCP, "training: {scheme: fedavg}"], ids=["hidden", "clear"])
def test_who_signs_two_updates_for_one_slot_is_named(tmp_path: Path, text: str) -> None:
    """As a hospital does that runs twice under one key: the leader gets both."""
    found = run(tmp_path, text, faults=faults("{kind: twin, hospital: hospital-3}"), rounds=1)
    slot = 1 + (text == UNDER_SCP)
    evidence = decode_evidence(
        (found.folder / "evidence" / f"{slot}-hospital-3-updates.cbor").read_bytes()
    )
    verdict = check_evidence(evidence, found.coalition.genesis)
    assert (verdict.misconduct, verdict.culprits) == (Misconduct.UPDATES, ("hospital-3",))
    assert found.verdicts["accountability"] == "held"


def test_a_poisoner_within_the_bound_costs_rounds_and_nobody_is_blamed(tmp_path: Path) -> None:
    """The sum opens; the model that it makes is refused. Whose fault that is nobody can see."""
    turned = faults(
        "{kind: poison, hospital: hospital-3, attack: sign-flip, factor: 20, from_round: 2}"
    )
    found = run(tmp_path, HIDDEN, faults=turned, proof={"norm_bound": 8.0}, hospitals=4, rounds=3)
    rounds = ["collected", "accepted", *["collected", "rejected"] * 2]
    assert found.types == ["epoch", *rounds, "end"]
    assert found.outcome.unexpected == ("learning",)
    assert not found.outcome.accused
    assert not found.report.recorded


def test_who_runs_twice_shows_in_a_dispute_what_counts_or_nothing(tmp_path: Path) -> None:
    """The leader has one of its two updates, and the other instance another."""
    lies = (
        "{kind: poison, hospital: hospital-2, attack: scaling, factor: 50, forges: true}",
        "{kind: twin, hospital: hospital-5}",
        "{kind: collude, hospitals: [hospital-2, hospital-5]}",
    )
    found = run(tmp_path, UNDER_SCP, faults=faults(*lies), rounds=1)
    assert found.outcome.as_expected, found.outcome.findings
    assert set(convicted(found)) == {"hospital-2", "hospital-5"}


def test_a_cheat_with_a_new_key_is_named(tmp_path: Path) -> None:
    """Its signatures are judged by the key that it had."""
    forgery = faults(
        "{kind: poison, hospital: hospital-5, attack: scaling, factor: 50, forges: true, "
        "from_round: 3}"
    )
    rotate = [{"kind": "rotate", "hospital": "hospital-5", "from_round": 2}]
    found = run(tmp_path, UNDER_SCP, faults=forgery, notices=rotate, rounds=3)
    assert [each.node for each in found.report.recorded] == ["hospital-5"]
    assert (found.outcome.accused, found.lines("refuse")) == ({"hospital-5": 1}, [])
    assert found.types.index("membership") < found.types.index("evidence")


def test_a_leader_that_adds_up_wrongly_is_named(tmp_path: Path) -> None:
    false = faults("{kind: miscount, hospital: hospital-1}")
    found = run(tmp_path, HIDDEN, faults=false, hospitals=4, rounds=1)
    assert found.outcome.as_expected, found.outcome.findings
    assert found.types == ["epoch", "collected", "rejected", "evidence", "end"]
    assert convicted(found) == {"hospital-1": Misconduct.SUM}


def test_a_leader_cannot_hide_a_false_sum_behind_a_cheat(tmp_path: Path) -> None:
    lies = faults(
        FORGERY.replace("hospital-5", "hospital-3"), "{kind: miscount, hospital: hospital-1}"
    )
    found = run(tmp_path, HIDDEN, faults=lies, rounds=1)
    assert found.types == ["epoch", "collected", "evidence", "evidence", "end"]
    assert convicted(found) == {"hospital-1": Misconduct.SUM, "hospital-3": Misconduct.OPENING}


def test_a_cheat_cannot_end_the_ledger_before_it_is_named(tmp_path: Path) -> None:
    """The first of two cheats is convicted, and the second leads what would be the last slot."""
    lies = faults(FORGERY.replace("hospital-5", "[2, 3]"))
    found = run(tmp_path, HIDDEN, faults=lies, rounds=1)
    assert found.types == ["epoch", "collected", "evidence", "rejected", "evidence", "end"]


def test_a_crash_of_all_before_a_dispute_saves_no_cheat(tmp_path: Path) -> None:
    """What an author shows is on no disk, and follows from what is."""
    crashes = [crash(f"hospital-{number}", 450_000, 900_000) for number in range(1, 6)]
    found = run(tmp_path, UNDER_SCP, faults=[*faults(FORGERY), *crashes], rounds=1)
    assert found.types == ["epoch", "collected", "evidence", "end"]
    assert convicted(found) == {"hospital-5": Misconduct.OPENING}


def test_who_deals_shares_of_another_seed_and_falls_silent_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nobody can open its update, and what it had dealt shows why."""
    truthful = collecting._make_pledge

    def other(keys: EpochKeys, *how: Any) -> Pledge:
        def deal_others(secrets: Sequence[bytes], *rest: Any) -> Any:
            lies = keys.node == "hospital-5"
            return deal([bytes(32), *secrets[1:]] if lies else secrets, *rest)

        monkeypatch.setattr(collecting, "deal", deal_others)
        return truthful(keys, *how)

    def silent(_: Host, sender: str, message: Any) -> list[Any]:
        return [] if isinstance(message, SeedMessage) and sender == "hospital-5" else [message]

    monkeypatch.setattr(collecting, "_make_pledge", other)
    found = run(tmp_path, HIDDEN, change=silent, rounds=1)
    assert found.types == ["epoch", "collected", "evidence", "end"]
    assert convicted(found) == {"hospital-5": Misconduct.SHARES}


def test_who_says_nothing_in_a_dispute_is_named_as_silent(tmp_path: Path) -> None:
    """Silence is no proof: the round is lost after two leaders, and nobody is convicted."""

    def silent(_: Host, sender: str, message: Any) -> list[Any]:
        return [] if isinstance(message, AnswerMessage) and sender == "hospital-5" else [message]

    found = run(tmp_path, HIDDEN, faults=faults(FORGERY), change=silent, rounds=1)
    assert found.types == ["epoch", "collected", "rejected", "rejected", "end"]
    assert set(found.outcome.accused) <= {"hospital-5"}  # who knows its own answer has a case
    refused = {(line["at"], line["from"]) for line in found.lines("refuse")}
    assert refused == {(f"hospital-{number}", "hospital-5") for number in (1, 2, 3, 4)}
    reason = found.outcome.findings[Invariant.OPENING].reason
    assert reason.endswith("; that of slot 2 could not be recovered: hospital-5 is silent")


def test_who_answers_some_alone_makes_nobody_else_look_silent(tmp_path: Path) -> None:
    """The others forward that answer."""

    def lose(host: Host, sender: str, message: Any) -> list[Any]:
        lost = (host.instance, sender) == ("hospital-1", "hospital-5")
        return [] if lost and isinstance(message, AnswerMessage) else [message]

    found = run(tmp_path, HIDDEN, faults=faults(FORGERY), change=lose, rounds=1)
    assert found.types == ["epoch", "collected", "evidence", "end"]
    assert convicted(found) == {"hospital-5": Misconduct.OPENING}
    assert not found.lines("refuse")


def test_who_lies_about_a_mask_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It hides another update, and says of a mask with an honest hospital what would clear it."""
    truthful = dispute.Dispute.answer

    def lie(self: dispute.Dispute) -> Any:
        answer = truthful(self)
        if answer.node != "hospital-5":
            return answer
        (partner, _), *rest = answer.own
        return type(answer)(
            answer.collection, answer.node, ((partner, bytes(16)), *rest), answer.others
        )

    monkeypatch.setattr(dispute.Dispute, "answer", lie)
    found = run(tmp_path, HIDDEN, faults=faults(FORGERY), rounds=1)
    assert set(convicted(found)) == {"hospital-5"}
    assert "evidence" in found.types


COLLUDERS = (
    "{kind: poison, hospital: hospital-5, attack: scaling, factor: 50, forges: true}",
    "{kind: collude, hospitals: [hospital-5, hospital-6]}",
)


def draw(monkeypatch: pytest.MonkeyPatch, *drawn: tuple[str, str]) -> None:
    """Let these pairs be drawn, one for each sum."""
    sums: list[bytes] = []

    def pair_of_sum(_: Any, context: bytes, *__: int) -> tuple[tuple[str, str], ...]:
        if context not in sums:
            sums.append(context)
        return (drawn[sums.index(context)],)

    monkeypatch.setattr(dispute, "draw_pairs", pair_of_sum)


def test_two_who_back_each_other_are_not_named_until_their_seed_is_drawn(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Which comes sooner or later; then the others go on without them."""
    draw(monkeypatch, ("hospital-1", "hospital-5"), ("hospital-5", "hospital-6"))
    found = run(tmp_path, HIDDEN, faults=faults(*COLLUDERS), hospitals=7, rounds=3)
    lost = ["epoch", "collected", "rejected", "rejected"]
    named = ["epoch", "collected", "evidence", "evidence"]
    assert found.types == [*lost, *named, "epoch", "collected", "accepted", "end"]
    assert convicted(found) == dict.fromkeys(("hospital-5", "hospital-6"), Misconduct.CLAIM)
    assert found.outcome.as_expected, found.outcome.findings
    why = "an unidentified hospital cheated"
    assert found.outcome.findings[Invariant.OPENING].reason.endswith(
        f"; that of slot 2 could not be recovered: {why}"
    )
    assert {line["reason"] for line in found.lines("refuse")} == {
        f"the sum of slot 2 does not open: {why}"
    }


def test_who_does_not_show_a_seed_that_was_drawn_is_convicted_all_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The others rebuild it from the shares that it had dealt."""
    liars = ("hospital-5", "hospital-6")

    def keep_back(_: Host, sender: str, message: Any) -> list[Any]:
        shows = isinstance(message, SeedMessage) and message.pairs and not message.own_seed
        return [] if shows and sender in liars else [message]

    draw(monkeypatch, liars)
    lies = faults(*COLLUDERS)
    found = run(tmp_path, HIDDEN, change=keep_back, faults=lies, hospitals=7, rounds=1)
    assert found.types == ["epoch", "collected", "evidence", "evidence", "end"]
    assert convicted(found) == dict.fromkeys(liars, Misconduct.CLAIM)


def test_who_is_away_is_left_out_of_the_sum(tmp_path: Path) -> None:
    away = faults("{kind: crash, hospital: hospital-5, at: 1 us}")
    found = run(tmp_path, HIDDEN, faults=away, rounds=1)
    assert found.outcome.as_expected, found.outcome.findings
    assert found.types == ["epoch", "collected", "accepted", "end"]
    authors = tuple(f"hospital-{number}" for number in (1, 2, 3, 4))
    assert [row.authors for row in found.outcome.rounds] == [(), authors, authors, ()]
    assert {row.instance: row.fate.value for row in found.outcome.updates} == dict.fromkeys(
        authors, "accepted"
    )


@pytest.mark.parametrize("back_us", [30_000_000, 200_000])
def test_a_crash_between_the_two_slots_loses_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, back_us: int
) -> None:
    """The others rebuild what a silent author does not show; one that is back shows it again."""
    assert crash_after(monkeypatch, "hospital-4", "append", back_us, number=1) == []
    found = run(tmp_path, UNDER_SCP, rounds=1)
    assert found.types[1:3] == ["collected", "accepted"]
    assert found.outcome.rounds[2].authors == tuple(f"hospital-{n}" for n in range(1, 6))
    assert not found.outcome.accused
    assert found.verdicts["agreement"] == "held"


def test_who_crashes_hands_in_the_same_update_with_the_same_signature(tmp_path: Path) -> None:
    """Signatures are random: it is the one that was on the disk before anybody heard it."""
    signed: list[tuple[UpdateEntry, bytes]] = []

    def listen(_: Host, __: str, message: Any) -> list[Any]:
        if isinstance(message, UpdateMessage) and message.entry.author == "hospital-4":
            signed.append((message.entry, message.signature))
        return [message]

    crashes = [crash("hospital-4", 500_000, 501_000)]
    found = run(tmp_path, UNDER_SCP, change=listen, faults=crashes, rounds=1, signature="ML-DSA-44")
    assert found.types == ["epoch", "collected", "accepted", "end"]
    assert len(signed) == 2
    assert signed[0] == signed[1]


def test_a_leader_that_crashes_between_the_two_slots_costs_no_round(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The next leader puts the same sum to the vote; nobody trains again."""
    assert crash_after(monkeypatch, "hospital-1", "append", 30_000_000, number=1) == []
    found = run(tmp_path, UNDER_SCP, rounds=1)
    assert found.types[1:4] == ["collected", "rejected", "accepted"]
    assert found.outcome.rounds[3].authors == tuple(f"hospital-{n}" for n in range(1, 6))
    assert {row.fate.value for row in found.outcome.updates} == {"accepted"}
    assert found.outcome.as_expected, found.outcome.findings
    assert found.report.judgement is Judgement.VALID


def test_a_round_without_enough_authors_opens_nothing(tmp_path: Path) -> None:
    """Two of five are away: no sum of three is ever put to the vote."""
    away = faults(*({"kind": "silence", "hospital": f"hospital-{number}"} for number in (4, 5)))
    found = run(tmp_path, UNDER_SCP, faults=away, rounds=1, time_limit="20 s")
    assert "collected" not in found.types
    assert found.verdicts["agreement"] == "held"


def test_too_few_at_an_opening_open_nothing_and_the_next_round_is_whole(tmp_path: Path) -> None:
    """Two of five show nothing, of themselves or of others: one more than may be silent."""

    def silent(_: Host, sender: str, message: Any) -> list[Any]:
        hushed = isinstance(message, SeedMessage) and message.slot <= 4
        return [] if hushed and sender in ("hospital-4", "hospital-5") else [message]

    found = run(tmp_path, HIDDEN, change=silent, rounds=2)
    lost = ["epoch", "collected", "rejected", "rejected"]
    assert found.types == [*lost, "epoch", "collected", "accepted", "end"]
    assert not found.outcome.accused
    assert found.verdicts["confidentiality"] == "held"


def test_who_can_fork_the_ledger_opens_an_honest_update(tmp_path: Path) -> None:
    """Three liars of five have keys with each honest hospital alone: nobody else masks with it."""
    seeds: dict[str, SeedMessage] = {}
    handed: dict[str, UpdateMessage] = {}

    def listen(_: Any, __: str, message: Any) -> list[Any]:
        if isinstance(message, SeedMessage) and message.own_seed:
            seeds[message.author] = message
        elif isinstance(message, UpdateMessage):
            handed[message.entry.author] = message
        return [message]

    found = run(tmp_path, UNDER_SCP, change=listen, faults=faults("{kind: split}"), rounds=3)
    assert (found.verdicts["agreement"], found.verdicts["confidentiality"]) == ("violated",) * 2
    victim, norm = NodeId("hospital-1"), found.coalition.plan.norm
    message = handed[victim]
    assert norm is not None
    faces = [f"hospital-{number}{face}" for number in (3, 4, 5) for face in ("", ".twin")]
    known = {
        (str(victim), str(keys.node)): keys.pair_seeds(message.slot)[victim]
        for keys in (keys_of(found, face) for face in faces)
        if victim in keys.pairs
    }
    assert len(known) == 3
    params = derive_proof_params(norm.rule)
    words = read_words(message.payload, payload_count(params))
    assert words is not None
    update = remove_mask(params, words, [seeds[victim].own_seed], known)
    commitment = decode_proof_file(message.proof).commitment
    assert np.any(check_total(norm.rule, [commitment], encode_payload(update)))
