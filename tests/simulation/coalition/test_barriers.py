"""A run that was killed goes on from its last barrier, to the end that it would have had."""

import gc
import json
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from tclearn.config.scenario import Scenario
from tclearn.consensus.protocols.scp.predicates import Pledge
from tclearn.ledger.audit import Judgement, audit_run
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.errors import StoreError
from tclearn.ledger.evidence.reading import read_genesis_file
from tclearn.ledger.format.block import Block
from tclearn.ledger.storage.segments import segment_path
from tclearn.loading.scenario import load, parse, resolved_yaml
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.monitor import checker
from tclearn.simulation.coalition.outcome import Outcome, RoundRow
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun, RunDirectory
from tclearn.simulation.engine.resume_point import Barrier
from tests.support.engine import MADE_BY, SMALL, check_harmless, crash, run
from tests.support.interruption import resume

pytestmark = pytest.mark.slow

LIFE: dict[str, Any] = {
    "rounds": 5,
    "hospitals": 5,
    "ledger": {"barrier_every": 2},
    "protocol": {"name": "majority", "proposal_timeout": "500 ms"},
    "notices": [
        {"kind": "join", "hospital": "hospital-5", "from_round": 1},
        {"kind": "rotate", "hospital": "hospital-2", "from_round": 2},
    ],
    "faults": [crash("hospital-4", 100_000, 900_000)],
}


class Killed(Exception):  # noqa: N818 (as a power cut, no failure of ours)
    """Ends a run in the middle of what it does."""


def scenario() -> Scenario:
    return parse(json.dumps({**YAML(typ="safe").load(SMALL), **LIFE}), "small.yaml")


def played(
    directory: RunDirectory, until: int | None = None, barrier: Barrier | None = None
) -> Outcome:
    """Run it; up to a height, if one is given."""
    chosen = scenario()

    def progress(row: RoundRow) -> None:
        if row.height == until:
            raise Killed

    coalition = bootstrap(chosen, MADE_BY)
    if barrier is not None:
        genesis = read_genesis_file(segment_path(choose_reference(directory.path).directory, 0))
        coalition = replace(coalition, genesis=genesis)
    return simulate(chosen, coalition, directory, progress, lambda: None, barrier=barrier)


def test_a_run_that_was_killed_ends_as_if_it_had_not_been(tmp_path: Path) -> None:
    """Files that others have put into it are neither in the way nor removed."""
    whole, cut = RunDirectory(tmp_path / "whole"), RunDirectory(tmp_path / "cut")
    for each in (whole, cut):
        each.create(resolved_yaml(scenario()), {"status": "running", "replicas": None})
    expected = played(whole)
    with pytest.raises(Killed):
        played(cut, until=6)
    folders = [path for path in cut.path.rglob("*") if path.is_dir()]
    strays = [path / name for path in folders for name in (".DS_Store", "00000000 (1).seg")]
    for path in strays:
        path.write_text("mine")
    barrier = cut.rewind()
    assert barrier.height == 4
    outcome = played(cut, barrier=barrier)
    assert outcome.chain_head == expected.chain_head
    assert outcome.trace_digest == expected.trace_digest
    assert outcome.findings == expected.findings
    assert [row.type for row in outcome.rounds] == [row.type for row in expected.rounds]
    cut.forget_barriers()
    assert {path.read_text() for path in strays} == {"mine"}
    cut.write_summary({"status": "finished", "replicas": None})
    assert audit_run(cut.path).judgement is Judgement.VALID
    with pytest.raises(StoreError, match="nothing to resume"):
        resume(cut.path)


@pytest.mark.parametrize(
    ("asking", "decided"),
    [
        ("notices: [{kind: join, hospital: hospital-4, from_round: 1}]", "membership"),
        ("review: {reviewers: 2}", "quality"),
    ],
)
def test_a_request_outlives_a_barrier(tmp_path, asking, decided):
    found = run(tmp_path, asking, ledger={"barrier_every": 1})
    check_harmless(found)
    assert decided in found.types


def test_a_barrier_waits_for_no_hospital_that_is_down(tmp_path):
    outage = {"rounds": 6, "faults": [crash("hospital-4", 1, 60_000_000)]}
    plain = run(tmp_path / "plain", **outage)
    paused = run(tmp_path / "paused", **outage, ledger={"barrier_every": 2})
    check_harmless(paused)
    assert paused.types == plain.types
    assert "rejected" in paused.types
    assert paused.outcome.rounds[-1].decided_us < plain.outcome.rounds[-1].decided_us + 500_000


def test_a_barrier_lets_the_witnesses_cosign_its_checkpoint(tmp_path):
    plain, paused = (
        run(tmp_path / name, rounds=3, ledger={"checkpoint_every": 2, **barriers})
        for name, barriers in (("plain", {}), ("paused", {"barrier_every": 2}))
    )
    notes = (
        [
            len(file.read_text("utf-8").splitlines())
            for file in sorted(each.folder.glob("ledger/*/checkpoints/*"))
        ]
        for each in (plain, paused)
    )
    assert next(notes) == next(notes) != []


def test_what_cannot_go_on_says_why(tmp_path: Path) -> None:
    directory = RunDirectory(tmp_path / "run")
    directory.create(resolved_yaml(scenario()), {"status": "running", "replicas": None})
    with pytest.raises(Killed):
        played(directory, until=1)
    with pytest.raises(StoreError, match="cannot be resumed"):
        directory.rewind()  # it never came to a barrier
    with pytest.raises(StoreError, match="before its first resume point"):
        resume(directory.path)
    (directory.path / "barrier.json").touch()
    with pytest.raises(StoreError, match="cannot be resumed: not comparable"):
        resume(directory.path)  # made by another build


def test_a_long_run_does_not_keep_the_votes_and_blocks_of_settled_slots(monkeypatch):
    monkeypatch.setattr(checker, "_FORGET_EVERY", 4)
    settings = ["rounds=19", "hospitals=4", "ledger.barrier_every=4", "training.epochs=1"]
    settings += ["training.baselines=none", "signature=Ed25519", "model={kind: logistic}"]
    scenario = load("fedavg", settings)
    counts = []

    def count(row):
        if row.height in (7, 19):
            gc.collect()
            kinds = Counter(map(type, gc.get_objects()))
            counts.append((kinds[Block], kinds[Pledge]))

    simulate(scenario, bootstrap(scenario), MemoryRun(), count, lambda: None)
    assert all(late <= early + 6 for early, late in zip(*counts, strict=True)), counts
