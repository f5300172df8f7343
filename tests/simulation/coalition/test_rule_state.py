"""A rule's state follows the model: through crashes, joins, rollbacks and resumed runs."""

import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from safetensors.torch import load, load_file

import tclearn
from tclearn.analysis.ending.run_ending import read_ending
from tclearn.crypto.digest import sha256
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.loading.scenario import parse
from tclearn.reports.run.poisoning import describe_poisoning
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.runs.stored.walk import walk
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume
from tests.support.own_code import allowed
from tests.support.program import called

pytestmark = pytest.mark.slow

RULE = """
import torch

def combine(updates, faulty, round):
    rounds = round.state.get("rounds", torch.zeros(0))
    round.state["rounds"] = torch.cat([rounds, torch.tensor([round.number])])
    for author, update in zip(round.authors, updates):
        round.state[author] = 0.5 * round.state.get(author, 0) + update
    round.report([author != "hospital-3" for author in round.authors])
    kept = [round.state[author] for author in round.authors if author != "hospital-3"]
    return torch.stack(kept).mean(0) / 2
"""
BASE = {
    "scenario": "state",
    "hospitals": 4,
    "rounds": 5,
    "signature": "Ed25519",
    "protocol": {"name": "majority"},  # it sends the fewest messages
    "model": {"kind": "logistic"},
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    "combination": {"rules": ["mine.py"]},
    "validation": {"checks": []},  # so that only a disagreement on the state can lose a round
}


@pytest.fixture
def scenario(tmp_path):
    (tmp_path / "mine.py").write_text(RULE)
    with allowed():
        yield lambda **keys: parse(json.dumps(BASE | keys), "state.yaml", tmp_path)


def check_state(folder):
    """Check that all replicas end with a state that has seen its model's ancestors; list those."""
    steps = list(walk(choose_reference(folder).directory))
    end = steps[-1].after
    ancestors = [steps[model.height].after.round_count for model in end.models[1:]]
    file = BlobStore(folder / "blobs").get(end.model.file)
    assert load(file)["~rule.own.0.rounds"].tolist() == ancestors
    for replica in (folder / "ledger").iterdir():
        assert list(walk(replica))[-1].after.head == end.head
    assert tclearn.audit(folder, level="L5", allow_code=True).judgement == "VALID"
    return ancestors


def test_a_state_survives_a_crash(scenario, tmp_path):
    faults = [{"kind": "crash", "hospital": "hospital-4", "at": "200 ms", "recover": "12 s"}]
    result = run(scenario(faults=faults, rounds=8, protocol={"name": "scp"}), tmp_path / "run")
    assert len(check_state(tmp_path / "run")) >= 6
    rounds = result.rounds
    assert "hospital-4" in set(rounds[rounds["type"] == "accepted"]["proposer"])
    assert result.facts.accounts.hospitals["hospital-4"].made < 8


def test_a_newcomer_gets_the_state_with_the_model(scenario, tmp_path):
    notices = [{"kind": "join", "hospital": "hospital-5", "from_round": 1}]
    result = run(scenario(hospitals=5, notices=notices, rounds=6), tmp_path / "run")
    assert check_state(tmp_path / "run") == [1, 2, 3, 4, 5, 6]
    rounds = result.rounds
    assert "hospital-5" not in rounds["authors"][0]
    assert "hospital-5" in set(rounds[rounds["type"] == "accepted"]["proposer"])


def test_a_rollback_restores_the_state_of_its_model(scenario, tmp_path):
    keys = {
        "withdraw": [{"hospital": "hospital-2", "patients": "20 %", "from_round": 3}],
        "notices": [{"kind": "unlearn", "hospital": "hospital-2", "from_round": 3}],
    }
    run(scenario(**keys), tmp_path / "run")
    types = [step.block.core.type for step in walk(choose_reference(tmp_path / "run").directory)]
    assert RecordType.ROLL_BACK in types
    assert check_state(tmp_path / "run") == [4, 5]


def test_a_resumed_run_continues_with_the_state_and_the_weights(scenario, tmp_path):
    chosen, rows = scenario(), []
    stop = SimpleNamespace(signal=lambda: 15 if rows and rows[-1].height >= 3 else None)
    whole = run(chosen, tmp_path / "whole")
    run(chosen, tmp_path / "cut", rows.append, stopping=lambda: nullcontext(stop))
    resumed = resume(tmp_path / "cut")
    assert resumed.facts.chain_head == whole.facts.chain_head
    assert resumed.updates.equals(whole.updates)
    assert whole.updates["weight"].tolist() == pytest.approx([1 / 3, 1 / 3, 0, 1 / 3] * 5)
    weights = audit_run(tmp_path / "cut").model.weights
    assert list(weights.values()) == pytest.approx([1 / 3, 1 / 3, 0, 1 / 3])
    assert check_state(tmp_path / "cut") == [1, 2, 3, 4, 5]


def test_with_proofs_and_two_workers_learning_alone_gives_the_same_model(scenario, tmp_path):
    faults = [{"kind": "poison", "attack": "within", "hospital": 2}]
    keys = {"proof": {"norm_bound": 0.5}, "faults": faults, "rounds": 3}
    keys["expect"] = {"containment": "any"}
    (tmp_path / "state.yaml").write_text(json.dumps(BASE | keys))
    options = "--allow-code", "--workers", "2", "--out", tmp_path / "run"
    assert called("run", tmp_path / "state.yaml", *options)[0] == 0
    assert len(check_state(tmp_path / "run")) >= 2
    *_, last = walk(choose_reference(tmp_path / "run").directory)
    chosen = scenario(**keys)
    assert sha256(learn(chosen, bootstrap(chosen)).model) == last.after.model.file


def test_the_state_leaves_a_run_only_on_request(scenario, tmp_path):
    result = run(scenario(rounds=2), tmp_path / "run")
    exported = tmp_path / "model.safetensors"
    assert called("export-model", result.path, "--out", exported, "--allow-code")[0] == 0
    for names in (load_file(exported), result.model().state_dict()):
        assert names
        assert not [name for name in names if "~" in name]
    with pytest.raises(StoreError, match="state of a custom rule"):
        tclearn.share(result.path, tmp_path / "copy")
    assert not (tmp_path / "copy").exists()
    assert "state" in " ".join(tclearn.share(result.path, tmp_path / "copy", force=True).warnings)


@pytest.mark.parametrize(("rule", "exposed"), [("mine.py", 8), ("krum", 2), ("median", 0)])
def test_a_reader_of_the_models_gets_updates_from_a_state_or_a_sole_weight(
    scenario, tmp_path, rule, exposed
):
    run(scenario(rounds=2, combination={"rules": [rule], "declared_faulty": 0}), tmp_path / "run")
    printed = called("sees", tmp_path / "run", "--allow-code", "--json")[1]
    rows = json.loads(printed)["matrix"]["rows"]
    (reader,) = (row for row in rows if "shared copy" in row["observer"])
    assert (reader["updates"], reader["updates_of"]) == (exposed, 8)
    warnings = tclearn.share(tmp_path / "run", tmp_path / "copy", force=True).warnings
    assert any("individual updates" in warning for warning in warnings) == bool(exposed)


@pytest.mark.parametrize(
    ("rule", "hospital", "ending"),
    [
        ("mine.py", 3, "was dropped by the rules"),
        ("mine.py", 4, "was among the inputs of an accepted model"),
        ("mean", 4, "was among the inputs of an accepted model"),
    ],
)
def test_a_run_says_that_the_poison_was_dropped_if_its_rule_gave_it_no_weight(
    scenario, tmp_path, rule, hospital, ending
):
    faults = [{"kind": "poison", "attack": "zeros", "hospital": hospital}]
    result = run(scenario(rounds=1, combination={"rules": [rule]}, faults=faults), tmp_path / "run")
    (sentence,) = describe_poisoning(read_ending(result))
    assert sentence.endswith(ending)
    assert tclearn.report(result).exists()
