"""Exports and watermarks follow the members, keys, recalls and withdrawals of the chain's end."""

import pytest
import torch

import tclearn as api
from tclearn.analysis.exporting import models as exporting
from tclearn.analysis.exporting.signers import Signer
from tclearn.demonstrations.watermarks import models
from tclearn.fl.data import samples_digest
from tclearn.fl.models.model import as_tensors, logits
from tclearn.ledger.format.notice import MembershipNotice
from tclearn.simulation.coalition.keys import voting_key
from tclearn.simulation.runs.reading.history import entries
from tests.support.program import one_object, tclearn
from tests.support.rare_outcomes import draw_patients
from tests.support.recorded import recorded

pytestmark = pytest.mark.slow

HONEST = "faults=[]", "training.baselines=none"
GENESIS = "--genesis run/ledger/hospital-3/00000000.seg"
EMBED = "watermark embed run.safetensors --run run --key key --bits 32 --owner"


def make_run(folder, *notices, settings=()):
    recorded(folder, *HONEST, f"notices=[{', '.join(notices)}]", *settings)
    return lambda line: tclearn(*line.split(), cwd=folder)


def result(done):
    assert done.returncode == 0, done.stderr
    return one_object(done.stdout)


def claim(done):
    """The result of `check-model` for a watermarked model, which no block has."""
    assert done.returncode == 3, done.stderr
    return one_object(done.stdout)


def test_a_newcomer_is_a_member_and_a_leaver_is_none(tmp_path):
    join = "{kind: join, hospital: 1, from_round: 2}"
    leave = "{kind: leave, hospital: 2, from_round: 3}"
    call = make_run(tmp_path, join, leave, settings=["hospitals=6"])
    result(call("export-model run --json"))
    assert result(call(f"check-model run.safetensors {GENESIS} --json"))["signer"] == "hospital-3"
    assert "hospital-2 has left" in call("export-model run --for hospital-2").stderr
    assert call(f"{EMBED} hospital-2").returncode == 2

    assert result(call("export-model run --for hospital-1 --out a --json"))["registration"] == 1
    assert result(call(f"{EMBED} hospital-1 --out b --json"))["registration"] == 2
    assert claim(call(f"check-model b {GENESIS} --json"))["signer"] == "hospital-1"
    assert result(call("watermark extract b --key key --run run --json"))["owner"] == "hospital-1"

    # The notices took slots, but no rounds.
    run = api.load_run(tmp_path / "run")
    assert list(run.scores("global").index) == [1, 2, 3, 4]
    assert run.verdicts.dropna(subset="global_score")["slot"].max() > 4


def test_a_replaced_key_signs_nothing_and_its_cards_are_not_authentic(tmp_path, monkeypatch):
    call = make_run(tmp_path, "{kind: replace, hospital: 1, from_round: 2}")
    result(call("export-model run --json"))
    assert result(call(f"check-model run.safetensors {GENESIS} --json"))["signer"] == "hospital-2"
    result(call(f"{EMBED} hospital-1 --out marked --json"))
    assert claim(call(f"check-model marked {GENESIS} --json"))["signer"] == "hospital-1"

    scenario = api.load_run(tmp_path / "run").scenario
    thief = Signer("hospital-1", voting_key(scenario, scenario.seed, "hospital-1"))
    monkeypatch.setattr(exporting, "choose_signer", lambda *_: thief)
    result(call("export-model run --for hospital-3 --out stolen --json"))
    assert call(f"check-model stolen {GENESIS}").returncode == 1
    # Release 0.8.0 signed the register with that key, and its registers still open.
    assert call("watermark extract marked --key key --run run").returncode == 0


def test_a_card_with_a_rotated_key_stays_authentic(tmp_path, monkeypatch):
    """Release 0.8.0 signed every card with the first key of the first hospital."""
    rotate = "{kind: rotate, hospital: 1, from_round: 2}"
    call = make_run(tmp_path, rotate, "{kind: replace, hospital: 2, from_round: 3}")
    scenario = api.load_run(tmp_path / "run").scenario
    founder = Signer("hospital-1", voting_key(scenario, scenario.seed, "hospital-1"))
    monkeypatch.setattr(exporting, "choose_signer", lambda *_: founder)
    result(call("export-model run --json"))
    done = call(f"check-model run.safetensors {GENESIS} --json")
    assert (result(done)["signer"], "rotated" in done.stderr) == ("hospital-1", True)
    result(call(f"{EMBED} hospital-1 --json"))


def test_a_withdrawn_model_is_exported_with_a_warning_and_a_restored_one_by_its_height(tmp_path):
    poison = "{kind: poison, hospital: 4, attack: sign-flip, factor: 30, accepts: true}"
    faults = f"faults=[{poison}, {{kind: bias, hospital: [2, 3], verdict: accept}}]"
    settings = "rounds=5", "validation.checks=[global]", faults
    call = make_run(tmp_path, "{kind: roll-back, hospital: 1, from_round: 5}", settings=settings)
    blocks = api.load_run(tmp_path / "run").blocks
    (height,) = blocks[blocks["type"] == "roll-back"]["height"]

    withdrawn = call(f"export-model run --height {height - 1} --out bad")
    assert f"at height {height}" in withdrawn.stderr
    assert "withdrawn" in call(f"check-model bad {GENESIS}").stderr
    restored = call(f"export-model run --height {height} --out good --json")
    assert (result(restored)["height"], restored.stderr) == (3, "")
    assert call(f"check-model good {GENESIS}").stderr == ""


def test_a_marked_model_keeps_the_height_of_its_original(tmp_path):
    call = make_run(tmp_path, settings=["rounds=2"])
    call("export-model run --height 1")
    assert call(f"{EMBED} hospital-1 --out marked").stderr == ""
    assert claim(call(f"check-model marked {GENESIS} --json"))["height"] == 1


def test_a_watermark_trains_on_the_rows_that_the_ledger_says_remain(tmp_path, monkeypatch):
    first = "{kind: withdraw, hospital: 1, fraction: 30 %, from_round: 2}"
    second = "{kind: withdraw, hospital: 1, fraction: 50 %, from_round: 3}"
    everything = "{kind: withdraw, hospital: 2, fraction: 100 %, from_round: 4}"
    call = make_run(tmp_path, first, second, everything)
    trained_on, embed = [], models.embed

    def watch(spec, weights, samples, *more):
        trained_on.append(samples_digest(samples))
        return embed(spec, weights, samples, *more)

    monkeypatch.setattr(models, "embed", watch)
    call("export-model run")
    result(call(f"{EMBED} hospital-1 --json"))
    bodies = (each.block.core.body for each in entries(tmp_path / "run/ledger/hospital-1"))
    notices = [each for each in bodies if isinstance(each, MembershipNotice)]
    _, last = (each for each in notices if each.node == "hospital-1")
    assert trained_on == [last.subject]
    refused = call(f"{EMBED} hospital-2")
    assert (refused.returncode, "were withdrawn" in refused.stderr) == (2, True)


def test_a_watermark_of_a_private_model_depends_on_no_hospitals_rows(tmp_path, monkeypatch):
    keeps_answers, embed = [], models.embed

    def watch(spec, weights, samples, *more):
        features, labels = as_tensors(spec, samples)
        keeps_answers.append(torch.equal(logits(weights, features).argmax(1), labels))
        return embed(spec, weights, samples, *more)

    monkeypatch.setattr(models, "embed", watch)
    settings = "rounds=1", "training.scheme=fedavg", "privacy={level: record, epsilon: 3}"
    call = make_run(tmp_path, settings=[*settings, "training.batch_size=all"])
    call("export-model run")
    for owner in ("hospital-1", "hospital-2"):
        result(call(f"{EMBED} {owner} --out {owner} --json"))
    assert (tmp_path / "hospital-1").read_bytes() == (tmp_path / "hospital-2").read_bytes()
    assert keeps_answers == [True, True]


@pytest.mark.parametrize(
    ("settings", "is_exposed"),
    [
        (["secrets=seed", "privacy.epsilon=3"], True),
        (["privacy.epsilon=3"], False),
        (["secrets=seed"], False),
    ],
)
def test_a_model_whose_noise_follows_from_the_seed_is_exported_only_by_force(
    tmp_path, settings, is_exposed
):
    scenario = {"rounds": 1, "hospitals": 4, "model": "mlp", "training": {"baselines": "none"}}
    frame = draw_patients(600, log_odds=0)
    api.run(
        scenario,
        tmp_path / "run",
        data=frame,
        label="outcome",
        patient="each-row",
        settings=[*settings, "data.label.positive=ill"],
    )
    if is_exposed:
        refused = tclearn("export-model", "run", cwd=tmp_path)
        assert (refused.returncode, "secrets=random" in refused.stderr) == (2, True)
        assert not list(tmp_path.glob("*.safetensors*"))
    for line in (f"export-model run{' --force' * is_exposed}", f"{EMBED} hospital-1"):
        done = tclearn(*line.split(), cwd=tmp_path)
        assert (done.returncode, "no privacy guarantee" in done.stderr) == (0, is_exposed)
