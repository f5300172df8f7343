"""New keys in whole runs: when they are made, who has them, and what opens with old ones."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from tclearn.config.errors import BugWarning
from tclearn.config.scenario import Scenario
from tclearn.crypto.channel import Suite, kem_key
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.encrypted_file import decrypt_file
from tclearn.crypto.errors import EncryptedFileError
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit import Judgement
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.secure_aggregation.key_exchange import KeyExchange, KeyMessage
from tclearn.ledger.secure_aggregation.keystore import EpochKeyStore
from tclearn.loading.scenario import parse
from tclearn.simulation.adversaries import expand_faults, lying_hospitals
from tclearn.simulation.coalition.bootstrap import bootstrap as founded
from tclearn.simulation.engine.findings import Invariant, Status
from tclearn.simulation.engine.host import Host
from tests.support.adversity import hidden_adversity
from tests.support.campaign import tries
from tests.support.engine import SMALL, Run, check_harmless, crash, faults, run

pytestmark = pytest.mark.slow

RUNS = tries(6, 24)
HIDDEN = """
hospitals: 5
training: {epochs: 1, scheme: fedavg, baselines: none}
proof: {norm_bound: 0.5}
protection: {aggregation: masking, transport: hybrid, trust: C}
protocol: {name: pbft, proposal_timeout: 2 s}
"""
LEAVES = {"kind": "leave", "hospital": "hospital-5", "from_round": 2}
JOINS = {"kind": "join", "hospital": "hospital-5", "from_round": 2}


def epochs(found: Run, instance: str = "hospital-1") -> list[EpochCandidate]:
    bodies = [each.core.body for each in found.blocks(instance) if each.core.type == "epoch"]
    return [each for each in bodies if isinstance(each, EpochCandidate)]


@pytest.fixture
def files_keys(monkeypatch: pytest.MonkeyPatch) -> Mapping[str, list[bytes]]:
    """What each hospital seals and opens files with, epoch by epoch: who leaves keeps copies."""
    found: dict[str, list[bytes]] = {}
    follow = EpochKeyStore.follow

    def followed(self: EpochKeyStore, epoch: EpochCandidate) -> None:
        follow(self, epoch)
        mine = found.setdefault(self._node, [])
        if self.keys is not None and self.keys.files not in mine:
            mine.append(self.keys.files)

    monkeypatch.setattr(EpochKeyStore, "follow", followed)
    return found


def opened_with(found: Run, keys: Sequence[bytes]) -> set[str]:
    """The sealed files that some keys open."""
    names = set()
    for path in (found.folder / "blobs" / "sha256").rglob("*"):
        if path.is_file():
            for key in keys:
                with suppress(EncryptedFileError):
                    decrypt_file(key, Digest(bytes.fromhex(path.name)), path.read_bytes())
                    names.add(path.name)
    return names


def test_no_two_scenarios_have_the_same_secrets() -> None:
    """Not even with one seed: a mask that served twice would give updates away."""
    load = YAML(typ="safe").load
    fields = {**load(SMALL), **load(HIDDEN)}
    scenarios = [parse(json.dumps({**fields, "rounds": count}), "small.yaml") for count in (2, 3)]
    secrets = [each for one in scenarios for each in founded(one).first_secrets.values()]
    assert len(set(secrets)) == len(secrets) == 10


def test_keys_are_made_anew_after_so_many_rounds(tmp_path: Path) -> None:
    protection = {"aggregation": "masking", "rekey_every": 2}
    found = run(tmp_path, HIDDEN, protection=protection, hospitals=4, rounds=5)
    check_harmless(found)
    two = ["collected", "accepted"] * 2
    assert found.types == ["epoch", *two, "epoch", *two, "epoch", *two[:2], "end"]
    made = epochs(found)
    assert [each.number for each in made] == [1, 2, 3]
    assert len({each.pairs for each in made}) == len({each.files for each in made}) == 3
    assert found.report.judgement is Judgement.VALID


def test_who_leaves_keeps_what_it_had_and_opens_nothing_later(
    tmp_path: Path, files_keys: Mapping[str, list[bytes]]
) -> None:
    """By trying: all keys that it ever had, on every file of the run."""
    found = run(tmp_path, HIDDEN, notices=[LEAVES], rounds=3)
    check_harmless(found)
    left = found.types.index("membership")
    assert found.types[left + 1] == "epoch"
    first, second = epochs(found)
    assert set(first.members) - set(second.members) == {"hospital-5"}
    models: dict[bool, set[str]] = {False: set(), True: set()}
    for block in found.blocks("hospital-1"):
        body = block.core.body
        if isinstance(body, ModelCandidate):
            models[block.core.height > left].add(body.model.file.hex())
    old, new = files_keys["hospital-5"], files_keys["hospital-1"]
    assert (len(old), len(new)) == (1, 2)
    assert models[False]
    assert models[False] <= opened_with(found, old)
    assert models[True]
    assert models[True] <= opened_with(found, new[1:])
    assert not opened_with(found, old) & opened_with(found, new[1:])


def test_who_joins_gets_keys_and_contributes(tmp_path: Path) -> None:
    found = run(tmp_path, HIDDEN, rounds=3, notices=[JOINS])
    check_harmless(found)
    assert [len(each.members) for each in epochs(found)] == [4, 5]
    assert "hospital-5" in found.outcome.rounds[-2].authors


def test_sealed_files_have_keys_of_epochs_also_where_updates_are_clear(
    tmp_path: Path, files_keys: Mapping[str, list[bytes]]
) -> None:
    protection = {"transport": "hybrid", "trust": "B", "rekey_every": 1}
    found = run(tmp_path, HIDDEN, protection=protection, hospitals=4, rounds=2)
    check_harmless(found)
    assert found.types == ["epoch", "accepted", "epoch", "accepted", "end"]
    assert found.report.judgement is Judgement.VALID
    first, second = (opened_with(found, [key]) for key in files_keys["hospital-1"])
    assert first
    assert second
    assert not first & second


def test_who_is_away_when_keys_are_made_has_none_until_the_next_ones(tmp_path: Path) -> None:
    away = [crash("hospital-5", 1, 1_800_000)]
    protection = {"aggregation": "masking", "rekey_every": 1}
    found = run(tmp_path, HIDDEN, faults=away, protection=protection, rounds=3)
    assert found.outcome.as_expected, found.outcome.findings
    made = epochs(found)
    assert "hospital-5" not in made[0].members
    assert "hospital-5" in made[-1].members
    assert "hospital-5" not in found.outcome.rounds[1].authors
    assert "hospital-5" in found.outcome.rounds[-2].authors


def test_a_leader_that_makes_up_keys_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It names a root with an honest hospital that only it knows."""
    honest = KeyExchange.candidate

    def made_up(self: KeyExchange, number: int, members: Any) -> EpochCandidate:
        found = honest(self, number, members)
        false = sha256(b"mine") + found.pairs[32:]
        return replace(found, pairs=false) if found.since == 2 else found

    monkeypatch.setattr(KeyExchange, "candidate", made_up)
    with pytest.warns(BugWarning):  # no fault says that this leader lies
        found = run(tmp_path, HIDDEN, rounds=2)
    assert found.types[:2] == ["rejected", "epoch"]
    assert "keys" in {each["reason"] for each in found.lines("verdict")}
    assert found.verdicts["confidentiality"] == "held"


def test_broken_cards_come_first_and_change_nothing(tmp_path: Path) -> None:
    thief = kem_key(Suite.HYBRID, bytes(32))

    def spoil(_: Host, __: str, message: Any) -> Sequence[Any]:
        if not isinstance(message, KeyMessage):
            return [message]
        card = message.card
        stranger = replace(card, node=NodeId("stranger"))
        return [
            replace(message, card=replace(card, key=thief.public_key.raw)),
            replace(message, card=replace(card, key=bytes(len(card.key)))),
            replace(message, card=stranger),
            replace(message, signature=bytes(len(message.signature))),
            message,
        ]

    found = run(tmp_path, HIDDEN, change=spoil, rounds=1)
    assert found.types == ["epoch", "collected", "accepted", "end"]
    assert found.outcome.as_expected, found.outcome.findings


def test_lost_cards_are_shown_again(tmp_path: Path) -> None:
    lossy = {"loss": 0.1}
    found = run(tmp_path, HIDDEN, network=lossy, rounds=1)
    assert found.verdicts["agreement"] == "held"
    assert len(epochs(found)[0].members) == 5


def test_a_convicted_hospital_gets_no_new_keys(
    tmp_path: Path, files_keys: Mapping[str, list[bytes]]
) -> None:
    lies = faults(
        "{kind: poison, hospital: hospital-5, attack: scaling, factor: 50, forges: true, "
        "until_round: 1}"
    )
    found = run(tmp_path, HIDDEN, faults=lies, rounds=2)
    assert found.types[:5] == ["epoch", "collected", "evidence", "epoch", "collected"]
    assert [len(each.members) for each in epochs(found)] == [5, 4]
    assert [len(files_keys[f"hospital-{number}"]) for number in (1, 5)] == [2, 1]


@pytest.mark.campaign
@pytest.mark.parametrize("batch", range(2))
def test_whatever_happens_fewer_than_a_third_open_no_update(tmp_path: Path, batch: int) -> None:
    """Hospitals lie, crash, leave, and are cut off, while keys are made and sums are opened."""
    held = (Status.HELD, Status.UNDECIDED)
    for seed in range(batch, RUNS, 2):
        keys = hidden_adversity(seed)
        keys["training"]["baselines"] = "none"
        found = run(tmp_path / str(seed), **keys)
        liars = lying_hospitals(
            expand_faults(Scenario.model_validate({"scenario": "x", **keys})).faults
        )
        members = keys["hospitals"] - ("leave" in {each["kind"] for each in keys["notices"]})
        if 3 * len(liars) < members:
            for invariant in (Invariant.AGREEMENT, Invariant.OPENING, Invariant.CONFIDENTIALITY):
                assert found.outcome.findings[invariant].status in held, (seed, invariant)
        assert found.outcome.findings[Invariant.ACCOUNTABILITY].status in held, seed
