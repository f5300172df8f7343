"""Whole runs keep to the step limit across crashes, resuming, workers and rollbacks."""

import pytest

from tclearn.analysis.replay.audit import audit_by_replay
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume, run_with_copy
from tests.support.own_code import allowed, written
from tests.support.seven_in_turn import WIDE, poison, seven

pytestmark = pytest.mark.slow

SMALL = "hospitals=4", "rounds=8", "ledger.witnesses=1"
REMEMBERING = """
    import torch

    def train(model, round):
        turns = round.state["turns"] = round.state.get("turns", torch.zeros(())) + 1
        for inputs, targets in round.batches():
            model.zero_grad()
            round.loss(model(inputs), targets).backward()
            for each in model.parameters():
                each.data -= 0.1 * each.grad / turns
"""
FAULTS = """faults=[
    {kind: crash, hospital: 4, at: 500 ms, recover: 12 s},
    {kind: poison, hospital: 1, attack: scaling, factor: 3},
    {kind: poison, hospital: 3, attack: within, goal: harm, from_round: 5}]"""


def check_reproduced(out):
    report = audit_by_replay(out, "L5")
    assert (report.findings, report.unchecked) == ((), ())


def test_a_crash_and_a_loop_with_state_give_one_chain_if_resumed_or_in_workers(tmp_path):
    loop = f"training.loop={written(tmp_path, 'loop.py', REMEMBERING)}"
    with allowed():
        scenario = seven(*SMALL, WIDE, loop, FAULTS, "training.epochs=1")
        whole = run_with_copy(scenario, tmp_path / "whole", tmp_path / "cut", height=5)
        assert "too-far" in set(whole.verdicts.reason)
        assert whole.updates.kept_share.iloc[-1] < 1
        resumed = resume(tmp_path / "cut")
        in_workers = run(scenario, tmp_path / "workers", engine=EngineChoice(workers=2))
        for other in (resumed, in_workers):
            assert other.facts.chain_head == whole.facts.chain_head
            assert other.updates.kept_share.iloc[-1] == whole.updates.kept_share.iloc[-1]
        check_reproduced(tmp_path / "cut")


def test_a_rollback_with_arrivals_blames_only_the_attacker(tmp_path):
    scenario = seven(
        *SMALL,
        "data.arrivals={rounds_per_year: 3, first: 40 %}",
        "withdraw=[{hospital: 2, patients: 20 %, from_round: 4}]",
        "notices=[{kind: unlearn, hospital: 2, from_round: 4}]",
        poison("hospital: 3, attack: within, goal: harm, accepts: true"),
    )
    result = run(scenario, tmp_path / "run")
    assert "roll-back" in set(result.rounds.type)
    assert set(result.updates.query("poisoned").fate) == {"accepted"}
    findings = audit_by_replay(tmp_path / "run", "L5").findings
    blamed = set()
    for finding in findings:
        statement = finding.expected if finding.code == "VERDICT_DIFFERS" else finding.found
        blamed.add((finding.code, statement.partition(":")[0]))
    # The attacker also accepts a model that fails on its own L.
    assert blamed == {("UPDATE_DIFFERS", "hospital-3"), ("VERDICT_DIFFERS", "hospital-3")}


@pytest.mark.parametrize(
    "settings",
    [
        # After eight rounds, it depends on the noise whether an update has been halved.
        ["privacy={level: record, epsilon: 3}", "rounds=12"],
        [WIDE, "training.pipeline=true", "notices=[{kind: rotate, hospital: 2, from_round: 3}]"],
    ],
    ids=["DP-SGD", "a slot that is no round"],
)
def test_shortened_updates_pass_and_are_reproduced(tmp_path, settings):
    result = run(seven(*SMALL, "protocol=majority", *settings), tmp_path / "run")
    assert result.updates.kept_share.min() < 0.5
    assert "too-far" not in set(result.verdicts.reason)
    check_reproduced(tmp_path / "run")
