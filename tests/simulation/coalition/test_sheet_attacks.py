"""A leader or a scorer cheats with score sheets and invitations, in whole runs of seven."""

import re
import shutil
from dataclasses import replace

import pytest

from tclearn.analysis.replay.audit import audit_by_replay
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.envelope import sign_value
from tclearn.ledger import candidates
from tclearn.ledger.format.attestation import sheet_attestation
from tclearn.ledger.format.candidate import Submission
from tclearn.ledger.format.committee import Invitation, Sheet
from tclearn.simulation.coalition.accounts import Cause
from tclearn.simulation.coalition.aggregation import clear
from tclearn.simulation.coalition.aggregation.base import Aggregation
from tclearn.simulation.coalition.hospital import validation
from tclearn.simulation.coalition.learning.attacks import hiding
from tclearn.simulation.coalition.learning.combination import building
from tclearn.simulation.coalition.state import draft_rules
from tclearn.simulation.coalition.state import slot as slot_module
from tclearn.simulation.coalition.state.slot import Slot
from tclearn.simulation.coalition.wire.messages import SheetMessage, SheetRequest
from tclearn.simulation.coalition.wire.verifier import Verifier
from tests.support.committees import COMMITTEE, committee_keys, list_models
from tests.support.engine import run
from tests.support.own_code import allowed

pytestmark = [
    pytest.mark.slow,
    # No fault says that a hospital cheats, so its invalid draft is taken for a bug.
    pytest.mark.filterwarnings("ignore:the honest hospital-2 made an invalid draft"),
]

CHEAT = "hospital-2"


@pytest.fixture(autouse=True)
def _allow_code():
    with allowed():
        yield


def sign_as(slot, scorer, parts, sheet):
    """A sheet in a scorer's name, signed with the key of the slot's hospital."""
    entries, signer, state = [part.entry for part in parts], slot.signer, slot.state
    place = signer._signing_id(slot.number), slot.number, state.head, state.model.tensors
    needed = sheet_attestation(*place, entries, replace(sheet, scorer=scorer))
    signature = sign_value(signer._key, needed.label, needed.fields)
    return SheetMessage(slot.number, replace(sheet, scorer=scorer), signature)


def alter(_slot, parts, sheets, _earlier):
    last = sheets[-1]
    return parts, [*sheets[:-1], replace(last, sheet=replace(last.sheet, stored=(1,) * 7))]


def forge(slot, parts, sheets, _earlier):
    return parts, [*sheets[:-1], sign_as(slot, "hospital-7", parts, sheets[1].sheet)]


def reuse(_slot, parts, sheets, earlier):
    return parts, [*sheets[:-1], earlier[-1]]


def drop_update(_slot, parts, sheets, _earlier):
    shorter = [replace(message.sheet, stored=message.sheet.stored[:-1]) for message in sheets]
    pairs = zip(sheets, shorter, strict=True)
    return parts[:-1], [replace(message, sheet=sheet) for message, sheet in pairs]


def show(count):
    return lambda _slot, parts, sheets, _earlier: (parts, sheets[1 : 1 + count])


def let_leader_cheat(patch, cheat):
    """The leader of round 2 passes its updates and sheets through `cheat`."""
    propose, earlier = clear.ClearAggregation._propose, []

    def cheating(self, parts, sheets=()):
        if self._slot.node != CHEAT:
            earlier[:] = sheets
            return propose(self, parts, sheets)
        with pytest.MonkeyPatch.context() as inner:
            inner.setattr(building, "has_enough_sheets", lambda *_: True)
            plan = self._slot.plan
            if not (shown := cheat(self._slot, parts, sheets, earlier))[1]:
                mean = replace(plan.combination, rules=("mean",), scoring=None)
                inner.setattr(self._slot, "plan", replace(plan, combination=mean))
            return propose(self, *shown)

    patch.setattr(clear.ClearAggregation, "_propose", cheating)


def forge_invitation(patch):
    propose = Slot.propose

    def forging(self, candidate, *arguments, **keywords):
        if self.node == CHEAT:
            candidate = replace(candidate, invited=Invitation(scorers=(CHEAT,)))
        return propose(self, candidate, *arguments, **keywords)

    patch.setattr(Slot, "propose", forging)


def play(folder, faulty=0, committee=(), **keys):
    found = run(folder, made_by=None, **committee_keys(faulty=faulty, **dict(committee)) | keys)
    # An audit runs only the copy that `tclearn run` keeps.
    (found.folder / "inputs").mkdir()
    shutil.copy(COMMITTEE, found.folder / "inputs")
    stored = found.folder / "scenario.yaml"
    stored.write_text(stored.read_text("utf-8").replace(COMMITTEE, "inputs/committee.py"), "utf-8")
    return found


def list_named(report):
    """The hospitals whose statements an audit could not reproduce."""
    return set(re.findall(r"(?<!/)hospital-\d", " ".join(report.unchecked)))


def check_nobody_honest_is_named(found):
    assert found.report.findings == ()
    assert set(found.outcome.accused) <= {CHEAT}
    report = audit_by_replay(found.folder, "L4")
    assert report.findings == ()
    assert list_named(report) == set()
    assert report.reproduced
    assert report.counters.verdicts


@pytest.mark.parametrize("cheat", [alter, forge, reuse, drop_update])
def test_a_draft_with_sheets_that_were_not_signed_for_it_is_refused(tmp_path, monkeypatch, cheat):
    let_leader_cheat(monkeypatch, cheat)
    found = play(tmp_path)
    assert found.types == ["accepted", "rejected", "end"]
    assert len(list_models(found.blocks("hospital-1"))) == 1
    assert any("tclearn/sheet/v1" in line["reason"] for line in found.lines("refuse"))
    check_nobody_honest_is_named(found)


@pytest.mark.parametrize(
    ("count", "faulty", "outcome"),
    [
        (5, 0, "accepted"),
        (4, 0, "rejected"),
        (1, 0, "rejected"),
        (0, 0, "rejected"),
        (4, 1, "rejected"),
    ],
)
def test_a_leader_can_hide_sheets_only_down_to_the_minimum(
    tmp_path, monkeypatch, count, faulty, outcome
):
    let_leader_cheat(monkeypatch, show(count))
    found = play(tmp_path, faulty)
    assert found.types == ["accepted", outcome, "end"]
    assert len(list_models(found.blocks("hospital-1"))[1].sheets) == count
    check_nobody_honest_is_named(found)


def test_a_forged_invitation_is_rejected(tmp_path, monkeypatch):
    forge_invitation(monkeypatch)
    found = play(tmp_path)
    assert found.types == ["accepted", "rejected", "end"]
    check_nobody_honest_is_named(found)


@pytest.mark.parametrize("name", ["invitation", "no sheets", "few sheets"])
def test_if_all_accept_such_a_model_the_audit_does_not_pass(tmp_path, name):
    with pytest.MonkeyPatch.context() as patch:
        if name == "invitation":
            forge_invitation(patch)
        else:
            let_leader_cheat(patch, show(4 * (name == "few sheets")))
        patch.setattr(validation, "find_flaw", lambda *_: None)
        patch.setattr(candidates, "check_selection", lambda *_: None)
        found = play(tmp_path)
    assert found.types == ["accepted", "accepted", "end"]
    if name == "few sheets":
        assert {finding.code for finding in found.report.findings} >= {"BAD_SELECTION"}
    else:
        assert not audit_by_replay(found.folder, "L4").reproduced


def test_if_all_ignore_the_invitation_the_audit_names_the_leader(tmp_path):
    usual = frozenset(["hospital-1", "hospital-2", "hospital-3"])
    with pytest.MonkeyPatch.context() as patch:
        for module in slot_module, draft_rules, hiding:
            patch.setattr(module, "find_invited", lambda *_: usual)
        found = play(tmp_path, committee={"seats": 2, "fraction": "60 %"}, hospitals=5)
    assert found.types == ["accepted", "accepted", "end"]
    findings = audit_by_replay(found.folder, "L4").findings
    assert ("CLAIM_DIFFERS", CHEAT) in {(finding.code, finding.signer) for finding in findings}


def test_an_invitation_without_a_rule_is_found_although_all_accept_it(tmp_path):
    propose = Aggregation._propose_model

    def inviting(self, record, file, parts, *rest):
        if self._slot.node == CHEAT:
            listed = tuple(Submission(part.entry.author, sha256(part.file), None) for part in parts)
            record = replace(record, submitted=listed, invited=Invitation(trainers=(CHEAT,)))
        return propose(self, record, file, parts, *rest)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Aggregation, "_propose_model", inviting)
        patch.setattr(draft_rules, "_check_model", lambda *_: None)
        keys = committee_keys(fraction="25 %") | {"combination": "none", "hospitals": 4}
        found = run(tmp_path, made_by=None, **keys)
    assert found.types == ["accepted", "accepted", "end"]
    findings = audit_by_replay(found.folder, "L4").findings
    assert {(finding.code, finding.signer) for finding in findings} == {("CLAIM_DIFFERS", CHEAT)}


def test_a_sheet_with_a_false_signature_does_not_list_its_scorer(tmp_path):
    with pytest.MonkeyPatch.context() as patch:
        let_leader_cheat(patch, forge)
        patch.setattr(Verifier, "check_all", lambda *_: None)
        found = play(tmp_path)
    assert "BAD_ATTESTATION_SIGNATURE" in {finding.code for finding in found.report.findings}
    report = audit_by_replay(found.folder, "L4")
    assert not report.reproduced
    assert "hospital-7" not in list_named(report)


@pytest.mark.parametrize("is_lie_first", [False, True])
def test_of_two_sheets_by_one_scorer_the_first_counts(tmp_path, monkeypatch, is_lie_first):
    slots, init = {}, Slot.__init__

    def note(self, *arguments):
        init(self, *arguments)
        slots[self.node] = self

    requests = []

    def sign_twice(_host, sender, message):
        if isinstance(message, SheetRequest):
            requests.append(message)
        if not isinstance(message, SheetMessage) or (sender, message.slot) != (CHEAT, 1):
            return [message]
        lie = sign_as(slots[CHEAT], CHEAT, requests[0].updates, Sheet(CHEAT, (5,) * 7))
        return [lie, message] if is_lie_first else [message, lie]

    monkeypatch.setattr(Slot, "__init__", note)
    found = play(tmp_path, change=sign_twice)
    assert found.types == ["accepted", "accepted", "end"]
    sheets = list_models(found.blocks("hospital-1"))[0].sheets
    assert [sheet.scorer for sheet in sheets] == [f"hospital-{n}" for n in range(1, 8)]
    assert (sheets[1].stored == (5,) * 7) is is_lie_first
    assert found.report.findings == ()
    assert list_named(audit_by_replay(found.folder, "L4")) == ({CHEAT} if is_lie_first else set())


REQUESTS = {
    "an update twice": lambda updates: (updates[0], *updates),
    "unsorted updates": lambda updates: updates[::-1],
    "too few updates": lambda updates: updates[:4],
    "no update": lambda updates: (),
    "another file": lambda updates: (replace(updates[0], delta=updates[1].delta), *updates[1:]),
}


@pytest.mark.parametrize("name", REQUESTS)
def test_a_scorer_answers_only_for_updates_that_a_model_could_list(tmp_path, name):
    def change(_host, _sender, message):
        if isinstance(message, SheetRequest) and message.slot == 2:
            return [replace(message, updates=REQUESTS[name](message.updates))]
        return [message]

    found = play(tmp_path, faulty=1, change=change)
    assert found.types == ["accepted", "rejected", "end"]
    assert len({line["at"] for line in found.lines("refuse") if line["from"] == CHEAT}) == 6


def test_a_request_without_updates_still_has_a_size():
    assert SheetRequest(slot=1, updates=()).size_bytes > 0


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        ({"kind": "silence"}, Cause.TOO_FEW_SHEETS),
        ({"kind": "delay", "extra": "30 s"}, Cause.LATE_SHEETS),
    ],
)
def test_a_committee_that_lacks_a_member_loses_one_round_and_then_all_score(tmp_path, fault, cause):
    keys = committee_keys(seats=3)
    first = list_models(run(tmp_path / "first", rounds=1, **keys).blocks("hospital-1"))[0]
    member = max(first.invited.scorers)
    faults = [fault | {"hospital": member, "from_round": 2, "until_round": 2}]
    found = run(tmp_path / "cut", rounds=3, faults=faults, **keys)
    assert found.types[:3] == ["accepted", "rejected", "accepted"]
    loss = found.outcome.rounds[1].loss
    assert (loss.cause, loss.hospitals) == (cause, (member,))
    assert len(list_models(found.blocks("hospital-1"))[1].sheets) >= 6


def test_a_leader_that_overstates_its_rows_to_the_scorers_is_convicted_and_they_are_not_late(
    tmp_path,
):
    fault = {"kind": "poison", "hospital": CHEAT, "attack": "sign-flip", "claims": 10}
    faults = [fault | {"from_round": 2, "until_round": 2}]
    found = run(tmp_path, rounds=2, faults=faults, **committee_keys() | {"hospitals": 4})
    loss = found.outcome.rounds[1].loss
    assert (loss.cause, loss.hospitals) == (Cause.BYZANTINE_LEADER, (CHEAT,))
    assert set(found.outcome.accused) == {CHEAT}
