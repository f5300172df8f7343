"""`round.state` follows the ledger: in whole runs, without consensus, resumed, and at L5."""

import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from safetensors.torch import load_file

import tclearn
from tclearn.crypto.digest import sha256
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.runs.stored.walk import walk
from tclearn.simulation.runs.writing.running import run
from tests.support.arbitrary.liar import COMMON
from tests.support.engine import crash
from tests.support.interruption import resume
from tests.support.own_code import EXAMPLES, allowed
from tests.support.program import called

pytestmark = pytest.mark.slow

LOOP = """
import torch

def train(model, round):
    rounds = round.state.get("rounds", torch.zeros(0))
    owner = torch.tensor(list(round.hospital.encode()))
    assert round.state.setdefault("owner", owner).equal(owner)
    round.state["rounds"] = torch.cat([rounds, torch.tensor([round.number])])
    noise = torch.rand(1, generator=torch.Generator().manual_seed(round.seed))
    inputs, targets = next(round.batches())
    round.loss(model(inputs), targets).backward()
    for each in model.parameters():
        each.data -= each.grad * (0.1 + noise / 100) / (1 + rounds.sum())
"""
HOSPITALS = [f"hospital-{number}" for number in range(1, 5)]
TRAINING = {"scheme": "fedavg", "loop": "mine.py", "baselines": "none"}
BASE = {
    "scenario": "state",
    "hospitals": 4,
    "rounds": 4,
    "signature": "Ed25519",
    "model": {"kind": "logistic"},
    "training": TRAINING,
    "protocol": {"name": "pbft"},
}


@pytest.fixture
def scenario(tmp_path):
    (tmp_path / "mine.py").write_text(LOOP)
    with allowed():
        yield lambda **keys: parse(json.dumps(BASE | keys), "state.yaml", tmp_path)


def remembered(folder):
    """By hospital, the rounds that its last state has seen."""
    files = folder.glob("hospitals/*/loop-state.safetensors")
    return {each.parent.name: load_file(each)["rounds"].tolist() for each in files}


def listed(folder):
    """By hospital, the rounds in which a block lists its update."""
    rounds = {}
    for step in walk(choose_reference(folder).directory):
        body = step.block.core.body
        for entry in body.entries if isinstance(body, ModelCandidate) else ():
            rounds.setdefault(entry.author, []).append(step.after.round_count)
    return rounds


def audit(folder):
    return json.loads(called("audit", folder, "--level", "L5", "--allow-code", "--json")[1])[
        "verdict"
    ]


def test_a_state_advances_only_with_a_recorded_update_and_survives_a_crash(scenario, tmp_path):
    faults = [{"kind": "crash", "hospital": "hospital-4", "at": "500 ms", "recover": "12 s"}]
    run(scenario(faults=faults, rounds=6), tmp_path / "run")
    rounds = remembered(tmp_path / "run")
    assert rounds == listed(tmp_path / "run")
    assert rounds["hospital-4"][0] == 1
    assert rounds["hospital-4"][-1] == 6
    assert len(rounds["hospital-4"]) < len(rounds["hospital-1"])
    assert audit(tmp_path / "run") == "VALID"
    tclearn.share(tmp_path / "run", tmp_path / "copy")
    assert not list((tmp_path / "copy").rglob("loop-state*"))


@pytest.mark.parametrize(
    ("attack", "training"), [("label-flip", {"fraction": "75 %"}), ("inner-product", {})]
)
def test_learning_alone_gives_the_model_of_a_whole_run(scenario, tmp_path, attack, training):
    fault = {"kind": "poison", "attack": attack, "hospital": "hospital-2", "until_round": 3}
    chosen = scenario(training=TRAINING | training, selection={}, faults=[fault], rounds=5)
    run(chosen, tmp_path / "run")
    assert remembered(tmp_path / "run") == listed(tmp_path / "run")
    *_, last = walk(choose_reference(tmp_path / "run").directory)
    assert last.after.accepted_count > 2
    assert sha256(learn(chosen, bootstrap(chosen)).model) == last.after.model.file
    assert audit(tmp_path / "run") == "VALID"


WITHDRAWAL = {"withdraw": [{"hospital": "hospital-2", "patients": "20 %", "from_round": 3}]}


def notice(kind):
    return {"notices": [{"kind": kind, "hospital": "hospital-2", "from_round": 3}]}


@pytest.mark.parametrize(
    ("keys", "emptied"),
    [
        (notice("withdraw"), ["hospital-2"]),
        (WITHDRAWAL, ["hospital-2"]),
        (WITHDRAWAL | notice("unlearn"), HOSPITALS),
    ],
)
def test_a_withdrawal_or_a_rollback_empties_the_state(scenario, tmp_path, keys, emptied):
    run(scenario(rounds=5, **keys), tmp_path / "run")
    rounds = remembered(tmp_path / "run")
    assert [each for each in HOSPITALS if rounds[each][0] >= 3] == emptied
    assert all(rounds[each][0] == 1 for each in HOSPITALS if each not in emptied)
    assert audit(tmp_path / "run") == "VALID"


def test_a_resumed_run_continues_from_its_states(scenario, tmp_path):
    chosen, rows = scenario(rounds=5), []
    stop = SimpleNamespace(signal=lambda: 15 if rows and rows[-1].height >= 3 else None)
    whole = run(chosen, tmp_path / "whole").facts
    run(chosen, tmp_path / "cut", rows.append, stopping=lambda: nullcontext(stop))
    assert resume(tmp_path / "cut").facts.chain_head == whole.chain_head
    assert remembered(tmp_path / "cut") == {each: [1, 2, 3, 4, 5] for each in HOSPITALS}


def test_a_run_whose_first_hospital_lags_resumes_to_the_same_chain(scenario, tmp_path):
    faults = [{"kind": "partition", "groups": [[1], [2, 3, 4]], "heal": "never"}]
    chosen = scenario(faults=faults, protocol={"name": "scp"})
    rows = []
    stop = SimpleNamespace(signal=lambda: 15 if rows and rows[-1].height >= 3 else None)
    whole = run(chosen, tmp_path / "whole").facts
    run(chosen, tmp_path / "cut", rows.append, stopping=lambda: nullcontext(stop))
    assert resume(tmp_path / "cut").facts.chain_head == whole.chain_head
    assert whole.accepted > 1


def test_after_a_fork_states_and_requests_are_those_of_the_scored_side(scenario, tmp_path):
    """The other side is longer, because it has waited in vain for the request."""
    groups = [[1, 2], [3, 4]]
    chosen = scenario(
        rounds=2,
        protocol={"quorum": 2},
        expect={"agreement": "violated"},
        faults=[{"kind": "partition", "groups": groups, "heal": "never"}],
        notices=[{"kind": "withdraw", "hospital": 1, "fraction": "20 %", "from_round": 1}],
    )
    facts = run(chosen, tmp_path / "run").facts
    assert facts.replicas["hospital-3"].height > facts.replicas["hospital-1"].height
    files = tmp_path.glob("run/hospitals/*/loop-state.safetensors")
    states = {each.parent.name: load_file(each) for each in files}
    rounds = {name: state["rounds"].tolist() for name, state in states.items() if state}
    assert rounds == listed(tmp_path / "run") != {}
    assert not [warning for warning in facts.warnings if "open request" in warning]


def test_moon_is_valid_under_masks(tmp_path):
    settings = ["rounds=2", "training.epochs=1", "training.baselines=none", "signature=Ed25519"]
    settings += ["proof.norm_bound=2", "protection.aggregation=masking", "protocol.name=pbft"]
    options = [word for each in settings for word in ("--set", each)]
    out = tmp_path / "run"
    assert called("run", EXAMPLES / "moon.yaml", "--allow-code", "--out", out, *options)[0] == 0
    assert "0.weight" in load_file(out / "hospitals/hospital-1/loop-state.safetensors")
    assert audit(out) == "VALID"


def test_after_a_restart_or_a_resumption_a_dispute_gets_the_signed_updates(tmp_path):
    """The honest hospitals restart after the second collection, which a cheat has led."""
    keys = COMMON | {
        "rounds": 2,
        "training": {"scheme": "fedavg", "steps": 1, "baselines": "none", "client_momentum": 0.9},
        "proof": {"norm_bound": 2},
        "protection": {"aggregation": "masking"},
        "faults": [{"kind": "miscount", "hospital": 2}],
    }
    events = run(parse(json.dumps(keys), "dispute.yaml"), tmp_path / "whole").events()
    collected_us = max(e["time_us"] for e in events if e["event"] == "append" and e["height"] == 4)
    keys["faults"] += [
        crash(f"hospital-{n}", collected_us + 1, collected_us + 9) for n in (1, 3, 4)
    ]
    chosen, rows = parse(json.dumps(keys), "dispute.yaml"), []
    stop = SimpleNamespace(signal=lambda: 15 if rows and rows[-1].height >= 6 else None)
    run(chosen, tmp_path / "cut", rows.append, stopping=lambda: nullcontext(stop))
    assert [row.type.value for row in rows[3:]] == ["collected", "rejected", "evidence"]
    assert list(resume(tmp_path / "cut").facts.accused) == ["hospital-2"]
