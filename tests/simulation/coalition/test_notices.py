"""Notices in the full engine: evidence that convicts, quarantine, and what neither may do."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from tclearn.config.errors import BugWarning
from tclearn.consensus.quorums.sets import quorum_set_digest
from tclearn.consensus.statements import Nominate
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.envelope import sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import private_key
from tclearn.ledger.evidence.verify import (
    Equivocation,
    check_exhibit,
)
from tclearn.ledger.format.attestation import required_attestations
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Member
from tclearn.ledger.format.notice import (
    Action,
    EvidenceNotice,
    MembershipNotice,
    QualityNotice,
    membership,
)
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.simulation.coalition.hospital.validation import validate_draft
from tclearn.simulation.coalition.state.slot import Slot
from tclearn.simulation.coalition.wire.drafts import Draft
from tclearn.simulation.coalition.wire.messages import ReviewRequest, UpdateMessage
from tclearn.simulation.engine.host import Host
from tests.support.campaign import thinned
from tests.support.engine import PROTOCOLS, SMALL, Run, faults, run
from tests.support.notices import Court, Matter, pool_that_says
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

TWO_FACED = faults("{kind: twin, hospital: hospital-1}")
HONEST = [f"hospital-{number}" for number in range(2, 6)]
NODES = [NodeId(f"hospital-{number}") for number in range(1, 5)]
H1, H2, H3, H4 = NODES

MAJORITY = {"name": "majority"}
"""The protocol with the fewest messages, for tests that are not about agreement."""

POISON = "{{kind: poison, hospital: {}, attack: nan, from_round: {}, until_round: {}}}"


def check_held(found: Run, **other: str) -> None:
    assert found.verdicts == dict.fromkeys(found.verdicts, "held") | other
    assert not found.report.findings


def authors(found: Run) -> set[str]:
    return {author for row in found.outcome.rounds for author in row.authors}


# Evidence against a two-faced leader


@pytest.fixture(scope="module", params=PROTOCOLS)
def two_faced(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Run:
    """The first leader has two faces, in three rounds of five hospitals."""
    folder = tmp_path_factory.mktemp("two-faced")
    protocol = {"name": request.param}
    return run(folder, hospitals=5, rounds=6, protocol=protocol, faults=TWO_FACED)


def evidence_in(blocks: list[Block]) -> list[Block]:
    return [block for block in blocks if block.core.type is RecordType.EVIDENCE]


def test_evidence_against_a_two_faced_leader_is_on_every_honest_ledger(two_faced: Run) -> None:
    check_held(two_faced)
    assert set(two_faced.outcome.accused) == {H1}
    store = BlobStore(two_faced.folder / "blobs")
    genesis = two_faced.coalition.genesis
    for hospital in HONEST:
        (block,) = evidence_in(list(two_faced.blocks(hospital)))
        notice, exhibit = block.core.body, block.seal.exhibit
        assert isinstance(notice, EvidenceNotice)
        assert notice.culprits == (H1,)
        assert exhibit is not None
        check_exhibit(store.get(exhibit), notice, genesis)


def test_who_is_convicted_leads_and_contributes_no_more(two_faced: Run) -> None:
    height = two_faced.types.index("evidence") + 1
    after = [row for row in two_faced.outcome.rounds if row.height > height]
    assert len(after) >= 6
    assert all(row.proposer not in ("", H1) and H1 not in row.authors for row in after)
    assert two_faced.types[-1] == "end"
    opened = [*two_faced.lines("pre-prepare", H1), *two_faced.lines("new-view", H1)]
    assert all(line["slot"] <= height for line in opened)  # of PBFT's views neither


def test_the_same_culprit_is_not_convicted_twice(two_faced: Run) -> None:
    assert two_faced.types.count("evidence") == 1
    assert sum(each in ("accepted", "rejected") for each in two_faced.types) == 6


def test_the_program_says_what_the_evidence_of_a_run_proves(tmp_path: Path, two_faced: Run) -> None:
    (file, *_) = sorted((two_faced.folder / "evidence").iterdir())
    genesis = two_faced.folder / "ledger" / "hospital-2" / "00000000.seg"
    done = tclearn("evidence", file, "--genesis", genesis, "--json", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert one_object(done.stdout)["culprits"] == ["hospital-1"]


def test_the_cores_are_the_same_when_the_signatures_are_not(tmp_path: Path) -> None:
    """ML-DSA signs with fresh randomness: nothing that is hashed depends on it."""
    changes: dict[str, Any] = {"rounds": 1, "signature": "ML-DSA-44", "faults": TWO_FACED}
    yaml = YAML(typ="safe")
    with (tmp_path / "small.yaml").open("w") as file:
        yaml.dump(yaml.load(SMALL) | changes, file)
    done = tclearn("run", "small.yaml", "--json", "--out", "other", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    other, found = one_object(done.stdout), run(tmp_path, made_by=None, **changes)
    assert other["chain_id"] == found.coalition.chain_id.hex()
    assert other["chain_head"] == found.outcome.chain_head.hex()
    assert other["trace_digest"] == found.outcome.trace_digest.hex()
    one, two = (
        {path.name: path.read_bytes() for path in (folder / "evidence").iterdir()}
        for folder in (found.folder, tmp_path / "other")
    )
    assert one.keys() == two.keys() != set()
    assert all(one[name] != two[name] for name in one)


# Evidence that proves nothing, or again


def bad_signature(court: Court) -> Matter:
    evidence = court.equivocation(H4)
    flipped = bytes([evidence.second.signature[0] ^ 1]) + evidence.second.signature[1:]
    return court.motion(replace(evidence, second=replace(evidence.second, signature=flipped)))


def framed(court: Court) -> Matter:
    """A liar signs both statements in the name of another."""
    return court.motion(court.equivocation(H3, by=H1))


def no_contradiction(court: Court) -> Matter:
    digest = quorum_set_digest(court.quorum_sets[H4])
    said = (Nominate(1, digest, votes, ()) for votes in ((), (sha256(b"x"),)))
    return court.motion(Equivocation(court.chain_id, *(court.signed(H4, each) for each in said)))


def the_same_twice(court: Court) -> Matter:
    once = court.signed(H4, court.verdict(True))
    return court.motion(Equivocation(court.chain_id, once, once))


def another_culprit(court: Court) -> Matter:
    return court.motion(court.equivocation(H4), H2)


def one_culprit_more(court: Court) -> Matter:
    return court.motion(court.equivocation(H4), H2, H4)


def two_nodes(court: Court) -> Matter:
    one, other = court.signed(H3, court.verdict(True)), court.signed(H4, court.verdict(False))
    return court.motion(Equivocation(court.chain_id, one, other))


def another_chain(court: Court) -> Matter:
    court.chain_id = Digest(sha256(b"x"))
    return court.motion(court.equivocation(H4))


def no_file(court: Court) -> Matter:
    return court.true(H4)[0], b""


def noise(court: Court) -> Matter:
    return court.true(H4)[0], b"\xff" * 99


FORGED: list[tuple[Callable[[Court], Matter], str]] = [
    (bad_signature, "BAD_SIGNATURE"),
    (framed, "BAD_SIGNATURE"),
    (no_contradiction, "NO_CONTRADICTION"),
    (the_same_twice, "SAME_STATEMENT"),
    (another_culprit, "BAD_EXHIBIT"),
    (one_culprit_more, "BAD_EXHIBIT"),
    (two_nodes, "TWO_NODES"),
    (another_chain, "BAD_CHAIN"),
    (no_file, "BAD_FILE"),
    (noise, "BAD_ENCODING"),
]


@pytest.mark.parametrize(("forge", "reason"), FORGED, ids=[each.__name__ for each, _ in FORGED])
def test_a_leader_with_forged_evidence_loses_its_round_and_convicts_nobody(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, forge: Callable[[Court], Matter], reason: str
) -> None:
    pool_that_says(monkeypatch, {0: forge})
    with pytest.warns(BugWarning, match=reason):  # no fault says that this leader lies
        found = run(tmp_path, protocol=MAJORITY)
    for hospital in (H2, H3, H4):
        refused = [line["reason"] for line in found.lines("refuse", hospital)]
        assert any(each.startswith(reason) for each in refused), refused
    check_held(found)
    assert found.types == ["rejected", "accepted", "end"]
    assert not evidence_in(list(found.blocks("hospital-4")))


def test_true_evidence_is_recorded_once_and_a_second_time_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pool_that_says(monkeypatch, {0: lambda court: court.true(H4), 1: lambda c: c.true(H4)})
    found = run(tmp_path)
    assert found.types == ["evidence", "rejected", "accepted", "accepted", "end"]
    assert set(found.outcome.rounds[1].reject_reasons) == {"notice"}
    assert found.verdicts["agreement"] == found.verdicts["termination"] == "held"
    assert not found.report.findings


def test_other_notices_of_a_leader_are_refused_by_who_has_not_seen_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A leader that would have another quarantined before the coalition's rule says so."""
    notice = MembershipNotice(Action.QUARANTINE, H4, Digest(bytes(32)), "I say so")
    pool_that_says(monkeypatch, {0: lambda _: (notice, b"")})
    with pytest.warns(BugWarning):
        found = run(tmp_path)
    check_held(found)
    assert found.types == ["rejected", "accepted", "end"]
    refused = [line["reason"] for line in found.lines("refuse", H2)]
    assert any(each.startswith("BAD_QUARANTINE") for each in refused)


def stolen(court: Court) -> Matter:
    """Somebody gives a hospital his own key in the place of a lost one, and signs for it."""
    thief, checkpoints = private_key(Algorithm.ED25519, sha256(b"thief")), court.witnesses[H2]
    notice = membership(Action.REPLACE, H2, "", Member(H2, thief.public_key, checkpoints))
    (needed,) = required_attestations(notice, court.launch_id, 1, court.chain_id)
    return notice, b"", (NodeSeal(H2, sign_value(thief, needed.label, needed.fields)),)


def test_a_leader_gives_nobody_a_key_of_which_its_hospital_told_nobody(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pool_that_says(monkeypatch, {0: stolen})
    with pytest.warns(BugWarning):
        found = run(tmp_path)
    check_held(found)
    assert found.types == ["rejected", "accepted", "end"]
    assert found.lines("refuse", H2)[0]["reason"].startswith("BAD_MEMBERSHIP")


def test_nobody_shows_the_data_of_another_for_review(tmp_path: Path) -> None:
    """A forged block that comes first would have its reviewers sign for it, and for no other."""

    def forged(host: Host, sender: str, message: Any) -> list[Any]:
        if isinstance(message, ReviewRequest):
            another = next(each for each in NODES if each not in (sender, host.node))
            host._route(another, replace(message, data=sha256(b"forged")))
        return [message]

    found = run(
        tmp_path,
        rounds=5,
        training={"epochs": 1, "baselines": "none"},
        data={"source": "centred-lesions"},
        review={"reviewers": 2, "every": 6},
        protocol=MAJORITY,
        change=forged,
    )
    check_held(found)
    bodies = [block.core.body for block in found.blocks("hospital-1")]
    reviewed = {each.owner: each.data for each in bodies if isinstance(each, QualityNotice)}
    assert reviewed.keys() == set(NODES)
    assert sha256(b"forged") not in reviewed.values()


def test_when_everybody_is_excluded_all_lead_again_and_the_run_ends(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nobody may contribute: the rounds pass without a candidate, the end is agreed on."""
    against = {height: partial(Court.true, node=node) for height, node in enumerate(NODES)}
    pool_that_says(monkeypatch, against)
    found = run(tmp_path)
    assert found.types == [*["evidence"] * 4, "rejected", "rejected", "end"]
    assert found.outcome.rounds[-1].proposer == "hospital-3"  # the leader of slot 7 of four
    assert not found.lines("proposal")[-1]["time_us"] < found.outcome.rounds[-2].decided_us
    assert found.verdicts["agreement"] == found.verdicts["termination"] == "held"
    assert not found.report.findings


def test_an_excluded_contributor_is_not_waited_for(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pool_that_says(monkeypatch, {0: lambda court: court.true(H4)})
    found = run(tmp_path, "training: {epochs: 1, scheme: fedavg}")
    models = [set(row.authors) for row in found.outcome.rounds if row.authors]
    assert models == [{H1, H2, H3}] * 2
    assert found.outcome.time_us < 2_000_000  # a leader that waited would wait 2.5 s
    assert not found.report.findings


def test_the_update_of_an_excluded_author_is_refused(tmp_path: Path) -> None:
    """A leader whose chain excludes the author does not take in what it sends all the same."""
    sent: list[tuple[str, NodeId]] = []

    def change(host: Any, sender: str, message: Any) -> list[Any]:
        state = host.payload.replica.state
        if isinstance(message, UpdateMessage) and message.slot == state.height + 1 and not sent:
            author = message.entry.author
            sent.append((host.instance, author))
            slot = host.payload._open_slot.slot
            slot.state = replace(state, excluded=frozenset({author}))
            host._route(sender, message)
            slot.state = state
        return [message]

    found = run(tmp_path, "training: {epochs: 1, scheme: fedavg}", change=change)
    ((leader, author),) = sent
    (refused,) = found.lines("refuse", leader)
    assert refused["from"] == author
    assert refused["reason"].startswith("BAD_AUTHOR")
    check_held(found)


# Quarantine


TYPES_BY_REJECTIONS = {
    1: ["accepted", "rejected", "membership", *["accepted"] * 5, "end"],
    2: ["accepted", "rejected", *["accepted"] * 3, "rejected", "membership", "accepted"],
    3: ["accepted", "rejected", *["accepted"] * 3, "rejected", "accepted", "end"],
    0: ["accepted", "rejected", *["accepted"] * 3, "rejected", "accepted", "end"],
}
"""How the ledger begins for each value of `quarantine_after`."""


@pytest.mark.campaign
@pytest.mark.parametrize(
    ("protocol", "after"),
    thinned(
        product(PROTOCOLS, TYPES_BY_REJECTIONS),
        [("scp", 1), ("majority", 2), ("pbft", 3), ("majority", 0)],
    ),
)
def test_a_hospital_is_quarantined_after_so_many_rejections_and_not_before(
    tmp_path: Path, protocol: str, after: int
) -> None:
    expected = TYPES_BY_REJECTIONS[after]
    found = run(
        tmp_path,
        rounds=7,
        protocol={"name": protocol, "quarantine_after": after},
        faults=faults(POISON.format("hospital-2", 1, 7)),
    )
    check_held(found)
    assert found.types[: len(expected)] == expected
    if "membership" not in expected:
        assert "membership" not in found.types
        return
    since = expected.index("membership") + 1
    assert all(H2 not in (row.proposer, *row.authors) for row in found.outcome.rounds[since:])
    blocks = list(found.blocks("hospital-4"))
    notice = blocks[since].core.body
    assert isinstance(notice, MembershipNotice)
    assert (notice.action, notice.node) == (Action.QUARANTINE, H2)
    assert {row.ended for row in found.outcome.instances} == {True}
    assert {line["at"] for line in found.lines("verdict") if line["slot"] > since} == set(NODES)


def test_a_hospital_alone_that_quarantines_itself_learns_no_more(tmp_path: Path) -> None:
    """Excluded from its own models, it leads on, as nobody else is left."""
    found = run(
        tmp_path,
        hospitals=1,
        rounds=3,
        protocol={"quarantine_after": 1},
        faults=faults(POISON.format("hospital-1", 1, 1)),
    )
    check_held(found, learning="violated")
    assert found.types == ["rejected", "membership", "rejected", "rejected", "end"]


def test_a_rejected_model_of_many_authors_quarantines_none_of_them(tmp_path: Path) -> None:
    found = run(
        tmp_path,
        "training: {epochs: 1, scheme: fedavg}",
        rounds=3,
        protocol=MAJORITY | {"quarantine_after": 1},
        faults=faults(POISON.format("hospital-2", 1, 2)),
    )
    check_held(found, learning="violated")
    assert found.types == ["rejected", "rejected", "accepted", "end"]
    blocks = list(found.blocks("hospital-1"))
    bodies = [block.core.body for block in blocks]
    assert [len(each.updates) for each in bodies if isinstance(each, ModelCandidate)] == [4, 4, 4]


@pytest.mark.parametrize("proof", ["", "proof: {norm_bound: 0.5}"])
def test_a_leader_cannot_have_another_quarantined_by_a_bad_model_beside_its_update(
    tmp_path: Path, proof: str
) -> None:
    """hospital-1 alone lies; one rejection of one's own would be enough for a quarantine."""
    found = run(
        tmp_path,
        f"training: {{epochs: 1, scheme: fedavg}}\n{proof}",
        rounds=6,
        protocol=MAJORITY | {"quarantine_after": 1},
        faults=faults("{kind: frame, hospital: hospital-1, victim: hospital-3, from_round: 5}"),
    )
    check_held(found)
    assert found.types == [*["accepted"] * 4, "rejected", "accepted", "end"]
    bad = found.outcome.rounds[4]
    assert (bad.proposer, bad.authors) == ("hospital-1", ("hospital-3",))
    assert set(bad.reject_reasons) == ({"sum"} if proof else {"global-score"})
    assert found.outcome.quarantined_honest == ()
    assert H3 in found.outcome.rounds[5].authors


def test_only_who_refused_a_hospital_itself_helps_to_quarantine_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """hospital-4 refuses everything, and the patients of hospital-3 are unlike hospital-2's."""
    honest = validate_draft

    def reject(answer):
        scores = {**dict(answer.scores), "local": 0, "local-min": 500_000}
        stated = tuple(sorted(scores.items()))
        return replace(answer, accept=False, reason="local-score", scores=stated)

    def unlike(slot: Slot, draft: Draft, *rest: Any) -> Any:
        took, verdict = honest(slot, draft, *rest)
        if slot.node == H3 and draft.core.proposer == H2:
            return took, verdict.then(reject)
        return took, verdict

    monkeypatch.setattr("tclearn.simulation.coalition.hospital.hospital.validate_draft", unlike)
    found = run(
        tmp_path,
        rounds=5,
        protocol={"quarantine_after": 1},
        faults=faults("{kind: bias, hospital: hospital-4, verdict: reject}"),
    )
    assert set(found.verdicts.values()) == {"held"}
    assert {each.culprits for each in found.report.findings} == {("hospital-4",)}
    assert found.types[:4] == ["accepted", "rejected", "rejected", "accepted"]
    assert set(found.outcome.rounds[2].reject_reasons) == {"notice", "local-score"}
    assert found.outcome.quarantined_honest == ()
