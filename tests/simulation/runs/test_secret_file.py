"""With `secrets: random`, nothing that must stay secret follows from the seed."""

import shutil

import pytest

from tclearn.ledger.errors import StoreError
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap, files_key
from tclearn.simulation.coalition.learning.plan import RoundRules
from tclearn.simulation.coalition.learning.training import prover
from tclearn.simulation.coalition.learning.validation.validator import FIRST_THRESHOLD
from tclearn.simulation.coalition.provisioning import make_batch_training, make_trainer
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume, run_with_copy
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

SMALL = (
    *("hospitals=4", "rounds=2", "model={kind: logistic}", "signature=Ed25519", "faults=[]"),
    *("training.epochs=1", "training.baselines=none"),
)
RANDOM = (*SMALL, "secrets=random")


def secrets_of(name, *settings):
    scenario = load(name, settings)
    coalition = bootstrap(scenario)
    trainer = make_trainer(
        scenario, coalition, "hospital-1", make_batch_training(scenario, coalition)
    )
    update = trainer.begin(1, coalition.first_model.file, RoundRules(), FIRST_THRESHOLD).result()
    private = [*coalition.keys.values(), *coalition.witness_keys.values()]
    private += [key for keys in coalition.later_keys.values() for key in keys]
    return {
        *(key.public_key for key in private),
        *coalition.first_secrets.values(),
        *(each.seed for each in coalition.sum_keys.values()),
        files_key(coalition),
        *([update.delta.file] if scenario.privacy else []),
    }


@pytest.mark.parametrize(
    ("name", "more"),
    [
        ("masked-round", ["notices=[{kind: rotate, hospital: hospital-2, from_round: 2}]"]),
        ("joint-key", []),
        ("private", []),
    ],
)
def test_two_runs_of_one_seed_share_no_key_and_no_noise(name, more):
    assert secrets_of(name, *SMALL, *more) == secrets_of(name, *SMALL, *more)
    assert secrets_of(name, *RANDOM, *more).isdisjoint(secrets_of(name, *RANDOM, *more))


@pytest.mark.parametrize("name", ["masked-round", "norm-proof"])
def test_proofs_draw_from_the_secret(tmp_path, monkeypatch, name):
    sources, draw = set(), prover.proof_randomness
    monkeypatch.setattr(
        prover, "proof_randomness", lambda source, *rest: sources.add(source) or draw(source, *rest)
    )
    run(load(name, [*RANDOM, "rounds=1"]), tmp_path / "run")
    assert sources == {(tmp_path / "run/secret.key").read_bytes()}


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    """A folder with a private run, `whole`, and what a kill left of it, `cut`."""
    folder = tmp_path_factory.mktemp("secret")
    scenario = load("private", [*RANDOM, "rounds=3"])
    return run_with_copy(scenario, folder / "whole", folder / "cut", height=3), folder


def test_the_secret_is_in_one_file_that_only_its_owner_reads(runs):
    file = runs[0].path / "secret.key"
    secret = file.read_bytes()
    assert (len(secret), file.stat().st_mode & 0o077) == (32, 0)
    for path in filter(lambda each: each.is_file() and each != file, runs[0].path.rglob("*")):
        assert secret not in path.read_bytes()
        assert secret.hex().encode() not in path.read_bytes()


def test_with_its_secret_a_run_is_resumed_recomputed_and_exported(runs, tmp_path):
    whole, folder = runs
    assert resume(shutil.copytree(folder / "cut", tmp_path / "cut")).facts.replicas == (
        whole.facts.replicas
    )
    audited = tclearn("audit", "--verbose", whole.path, "--level", "L5")
    assert (audited.returncode, "one random secret" in audited.stdout) == (0, True)
    model = tmp_path / "model.safetensors"
    assert tclearn("export-model", whole.path, "--out", model).returncode == 0
    genesis = whole.path / "ledger/hospital-1/00000000.seg"
    assert tclearn("check-model", model, "--genesis", genesis).returncode == 0


@pytest.mark.parametrize("content", [None, b"", bytes(32)])
def test_without_its_secret_a_run_is_not_continued_and_nobody_is_blamed(runs, tmp_path, content):
    for name in ("whole", "cut"):
        file = shutil.copytree(runs[1] / name, tmp_path / name) / "secret.key"
        file.unlink() if content is None else file.write_bytes(content)
    with pytest.raises(StoreError, match=r"secret\.key"):
        resume(tmp_path / "cut")
    audited = tclearn("audit", tmp_path / "whole", "--level", "L5")
    assert (audited.returncode, "secret.key" in audited.stdout) == (3, True)
    exported = tclearn("export-model", tmp_path / "whole")
    assert (exported.returncode, "secret.key" in exported.stderr) == (2, True)
