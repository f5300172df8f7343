"""`check-model` believes the block that a card names, and not the hospital that signed the card."""

import base64
import json
import shutil

import pytest
from safetensors.torch import load, save

import tclearn as api
from tclearn.analysis.exporting.cards import CARD_KIND, card_path
from tclearn.analysis.exporting.statements import sign_statement
from tclearn.crypto.digest import sha256
from tclearn.ledger.storage.segments import read_records
from tclearn.simulation.coalition.keys import voting_key
from tests.support.program import called

pytestmark = pytest.mark.slow

SMALL = {
    "scenario": "small",
    "hospitals": 4,
    "rounds": 2,
    "signature": "Ed25519",
    "model": "logistic",
    "training": {"scheme": "fedavg", "baselines": "none"},
}
FROZEN_MODULE = """
import torch

def Model(features, classes):
    first = torch.nn.Linear(features, 4).requires_grad_(False)
    return torch.nn.Sequential(first, torch.nn.BatchNorm1d(4), torch.nn.Linear(4, classes))
"""


def export(folder, *options, **keys):
    run = api.run({**SMALL, **keys}, folder / "run", workers=1, allow_code=bool(options))
    model = folder / "model.safetensors"
    assert called("export-model", run.path, "--out", model, *options)[0] == 0
    return run, model


@pytest.fixture(scope="module")
def exported(tmp_path_factory):
    return export(tmp_path_factory.mktemp("plain"))


def check(model, ledger):
    status, out, _ = called("check-model", model, "--genesis", ledger, "--json")
    assert json.loads(out)["sound"] is {0: True, 1: False, 3: None}[status]
    return status


def certify(run, model, path, *, negated=(), without=(), **changes):
    """Write a copy of a model, with a card that a dishonest member has signed."""
    tensors = load(model.read_bytes())
    path.write_bytes(save({**tensors, **{name: -tensors[name] for name in negated}}))
    payload = json.loads(card_path(model).read_bytes())["payload"]
    predicate = json.loads(base64.b64decode(payload))["predicate"] | changes
    predicate = {key: value for key, value in predicate.items() if key not in without}
    key = voting_key(run.scenario, run.scenario.seed, "hospital-2")
    subject = {path.name: sha256(path.read_bytes()).hex()}
    card_path(path).write_bytes(sign_statement(CARD_KIND, subject, predicate, "hospital-2", key))
    return path


@pytest.mark.parametrize("ledger", ["hospital-1", "hospital-1/00000000.seg"])
@pytest.mark.parametrize(
    ("is_negated", "changes", "status"),
    [
        (False, {}, 0),
        (False, {"without": ["exact"]}, 0),  # a card of an earlier release
        (True, {}, 1),
        (False, {"height": 1}, 1),
        (False, {"height": 3}, 1),  # the end block, which accepts no model
        (False, {"height": -1}, 1),
        (True, {"exact": False, "recorded": "00"}, 1),
        (True, {"height": 99}, 3),
        (True, {"member": "hospital-3"}, 3),
        (True, {"exact": False}, 3),
        (True, {"without": ["exact"]}, 3),
    ],
)
def test_no_member_can_certify_another_model(
    exported, tmp_path, ledger, is_negated, changes, status
):
    run, model = exported
    negated = load(model.read_bytes()) if is_negated else ()
    copy = certify(run, model, tmp_path / "copy.safetensors", negated=negated, **changes)
    assert check(copy, run.path / "ledger" / ledger) == status


def test_a_genesis_alone_leaves_the_card_a_claim(exported, tmp_path):
    run, model = exported
    (tmp_path / "genesis").write_bytes(next(read_records(run.path / "ledger/hospital-1")).payload)
    assert check(model, tmp_path / "genesis") == 3


def test_a_model_with_optimiser_state_is_compared_with_its_file(tmp_path):
    training = {**SMALL["training"], "server": {}}
    run, model = export(tmp_path, training=training, combination={"rules": ["mean"]})
    replica = api.share(run, tmp_path / "copy").path / "ledger/hospital-1"
    forged = certify(run, model, tmp_path / "forged", negated=load(model.read_bytes()))
    assert (check(model, replica), check(forged, replica)) == (0, 1)
    shutil.rmtree(tmp_path / "copy/blobs")
    assert (check(model, replica), check(forged, replica)) == (3, 3)


def test_a_module_with_frozen_layers_and_batch_normalisation_is_compared(tmp_path):
    (tmp_path / "net.py").write_text(FROZEN_MODULE)
    run, model = export(tmp_path, "--allow-code", model=str(tmp_path / "net.py"))
    replica = run.path / "ledger/hospital-1"
    assert check(model, replica) == 0
    for name in ("0.weight", "1.running_mean", "1.running_var", "2.weight"):
        assert check(certify(run, model, tmp_path / name, negated=[name]), replica) == 3


def test_a_card_may_be_in_url_safe_base64(exported, tmp_path):
    run, model = exported
    envelope = json.loads(card_path(model).read_bytes())
    signed = envelope["signatures"][0]
    signed["sig"] = base64.urlsafe_b64encode(base64.b64decode(signed["sig"])).decode()
    copy = model.copy_into(tmp_path)
    card_path(copy).write_text(json.dumps(envelope))
    assert check(copy, run.path / "ledger" / "hospital-1" / "00000000.seg") == 0


def test_an_export_says_what_it_wrote(exported, tmp_path):
    run, _ = exported
    out = tmp_path / "x.safetensors"
    said = json.loads(called("export-model", run.path, "--out", out, "--json")[1])
    assert said["height"] > 0
    card = json.loads((tmp_path / "x.safetensors.card.json").read_text())
    assert card["payloadType"] == "application/vnd.in-toto+json"
