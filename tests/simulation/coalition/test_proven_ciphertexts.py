"""Runs under a joint key with authors and leaders that cheat, and what such a run states."""

from dataclasses import replace

import pytest

from tclearn.analysis.leakage.readers import find_readers
from tclearn.crypto.homomorphic import bfv
from tclearn.crypto.homomorphic.negacyclic import reduce
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.aggregation.decryption import SumOpening
from tclearn.simulation.coalition.aggregation.encrypted import EncryptedAggregation
from tclearn.simulation.coalition.costs import PROFILES, load_profile
from tclearn.simulation.coalition.hospital.open_slot import OpenSlot
from tclearn.simulation.coalition.learning.combination.sum_sizes import (
    count_colluders_max,
    find_safe_openers,
)
from tclearn.simulation.coalition.wire.joint_key import read_encrypted
from tclearn.simulation.coalition.wire.messages import UpdateMessage
from tclearn.simulation.coalition.wire.sum_messages import PartialMessage
from tclearn.simulation.engine.payload import Post
from tclearn.simulation.runs.reading.results import load_run
from tclearn.simulation.runs.summary import RUNNING, Summary
from tclearn.simulation.runs.summary_parts.cheats import Cheats
from tclearn.simulation.runs.writing.running import run as store_run
from tests.support.advice import read_advice
from tests.support.engine import run
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

JOINT = """
training: {epochs: 1, scheme: fedavg, baselines: none}
proof: {norm_bound: 1.0}
protection: {aggregation: he-threshold}
"""
ONE_ROUND = "scenario: a\nhospitals: 4\nrounds: 1" + JOINT


def noting_shares(slots):
    """A change of no message, which notes the slot of each decryption share."""

    def note(_host, _sender, message):
        if isinstance(message, PartialMessage):
            slots.add(message.slot)
        return [message]

    return note


def test_a_run_names_the_author_of_false_ciphertexts_and_charges_the_proofs(tmp_path):
    (tmp_path / "a.yaml").write_text(ONE_ROUND + "faults: [{kind: sabotage, hospital: 4}]")
    done = tclearn("run", "a.yaml", "--out", "r", cwd=tmp_path)
    result = load_run(tmp_path / "r")
    assert "false ciphertexts of hospital-4" in done.stdout
    assert result.facts.false_ciphertexts == {"hospital-4": (1,)}
    assert (result.facts.accepted, result.facts.accused or None) == (1, None)

    # The leader checks three updates, and two holders each check the three of the sum.
    costs = load_profile("default")
    busy_us = result.stages.groupby("stage")["busy_us"].sum()
    assert busy_us["prove-ciphertext"] == 4 * costs.prove_encrypted_us(1)
    leader_us = 3 * costs.check_encrypted_us(1)
    holder_us = 3 * costs.check_knowledge_us(1)
    assert busy_us["check-ciphertext"] == leader_us + 2 * holder_us


def test_a_leader_ignores_a_share_for_an_attempt_that_it_never_made(tmp_path):
    def misnumber(_host, _sender, message):
        if isinstance(message, PartialMessage):
            return [replace(message, attempt=attempt) for attempt in (-2, 1, 0)]
        return [message]

    assert run(tmp_path, JOINT, change=misnumber, rounds=1).types == ["accepted", "end"]


def test_nobody_is_named_for_ciphertexts_that_another_has_changed(tmp_path):
    def forge(_host, _sender, message):
        if isinstance(message, UpdateMessage):
            return [replace(message, payload=bytes(32) + message.payload[32:]), message]
        return [message]

    found = run(tmp_path, JOINT, change=forge, rounds=1)
    assert found.types == ["accepted", "end"]
    assert len(found.lines("refuse")) == 3
    assert not found.outcome.false_ciphertexts


@pytest.mark.parametrize("cheat", ["cancels", "copies"])
def test_no_holder_answers_a_leader_that_reuses_the_ciphertexts_of_others(
    cheat, tmp_path, monkeypatch
):
    def aggregate(self, parts):
        slot = self._slot
        own, *others = parts
        payload = others[0].payload
        if cheat == "cancels":
            terms = [read_encrypted(self._rule, slot.node, part.payload) for part in others[1:]]
            false = bfv.write(reduce(-bfv.add_ciphertexts(terms)))
            payload = own.payload[: -len(false)] + false
        signature = slot.signer.sign_payload(
            slot.number, self._update_context.base, own.entry, payload
        )
        own = replace(own, payload=payload, payload_signature=signature)
        opening = SumOpening(self._rule, slot.number, self._keys, [own, *others])
        opening.ask_others(())
        return (Post(slot.config.instances_of(*opening.missing[1:]), self._request(opening, 0)),)

    monkeypatch.setattr(EncryptedAggregation, "aggregate", aggregate)
    slots = set()
    found = run(tmp_path, JOINT, change=noting_shares(slots), rounds=1)
    assert not slots
    assert [line["reason"].partition(":")[0] for line in found.lines("refuse")] == 2 * [
        "BAD_PAYLOAD"
    ]


def test_a_notice_after_a_decryption_gets_no_second_sum_of_the_round(tmp_path, monkeypatch):
    """The second leader has its sum decrypted, and then proposes a notice instead of the model."""
    lead, propose = OpenSlot._lead, EncryptedAggregation._propose_model
    cheats = []

    def train_despite_notice(self):
        if self.slot.number != 2:
            return lead(self)
        cheats.append(self)
        return self.training.begin()

    def propose_notice(self, *arguments):
        if self._slot.number != 2:
            return propose(self, *arguments)
        return self._slot.propose(*cheats[0]._queue.next_motion())

    monkeypatch.setattr(OpenSlot, "_lead", train_despite_notice)
    monkeypatch.setattr(EncryptedAggregation, "_propose_model", propose_notice)
    notice = {"kind": "withdraw", "hospital": "hospital-2", "from_round": 2, "fraction": "1 %"}
    slots = set()
    run(tmp_path, JOINT, change=noting_shares(slots), notices=[notice], rounds=3)
    assert slots == {1, 2, 4}


@pytest.mark.parametrize(
    ("settings", "colluders", "openers"),
    [
        ("hospitals=4", 1, 3),
        ("hospitals=7", 2, 5),
        ("hospitals=10", 3, 6),
        ("hospitals=20", 7, 11),
        ("hospitals=7 protection.openers=7", 3, 5),
        ("hospitals=7 protection.openers=4", 0, 5),
        ("hospitals=5 protocol.rule=majority", 0, 4),
        ("hospitals=4 protocol.rule=majority", 1, 3),
    ],
)
def test_a_run_states_its_colluders_or_the_openers_to_write(settings, colluders, openers):
    scenario = load("joint-key", ["faults=[]", *settings.split()])
    assert (count_colluders_max(scenario), find_safe_openers(scenario)) == (colluders, openers)
    cheats = Cheats(
        honest_updates=3, decrypted_updates=0, round_lost=False, colluders_max=colluders
    )
    sentence = find_readers(scenario, Summary(status="finished", cheats=cheats)).limit
    assert (f"at most {colluders} attacker" in sentence) == (colluders > 0)
    assert (f"openers: {openers}" in sentence) == (not colluders)


def test_an_unfinished_run_keeps_the_warning_of_earlier_releases():
    sentence = find_readers(load("joint-key", []), Summary(status=RUNNING)).limit
    assert "not from a member that cheats" in sentence


def test_a_short_timeout_is_named_with_a_value_that_suffices(tmp_path):
    (tmp_path / "a.yaml").write_text(ONE_ROUND + "network: {bandwidth: 2 Mbit/s}")

    short = load(str(tmp_path / "a.yaml"), ["protocol.proposal_timeout=5 s"])
    facts = store_run(short, tmp_path / "short").facts
    assert not facts.accepted
    cured = load(str(tmp_path / "a.yaml"), read_advice(" ".join(facts.warnings)))
    assert store_run(cured, tmp_path / "cured").facts.accepted == 1


def test_a_cost_profile_without_these_proofs_gets_their_default_times(tmp_path):
    lines = (PROFILES / "default.yaml").read_text().splitlines()
    later = ("prove_encrypted", "check_knowledge", "check_content")
    path = tmp_path / "old.yaml"
    path.write_text("\n".join(line for line in lines if not line.startswith(later)))
    assert load_profile(str(path)) == load_profile("default")
