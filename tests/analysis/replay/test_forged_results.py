"""Neither another machine nor a tolerance excuses a result that rounding cannot explain."""

import json
import re
import shutil
from dataclasses import replace
from functools import reduce
from operator import getitem
from unittest.mock import patch

import pytest

import tclearn
from tclearn import system
from tclearn.config.provenance import provenance
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.update import Delta
from tclearn.simulation.coalition import baselines
from tclearn.simulation.coalition.learning.training.batch_training import BatchTraining
from tclearn.simulation.runs.reading import inputs
from tests.support.campaign import list_batches, thinned
from tests.support.portable import call_elsewhere
from tests.support.program import summary

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
rounds: 1
hospitals: 4
signature: Ed25519
protocol: majority
ledger: {witnesses: 1}
model: logistic
training: {scheme: fedavg, epochs: 1}
"""
FLOAT32 = "training.precision=float32"
MLP = "model={kind: mlp, hidden: [8]}"
POINT_PPM = 10_000
SCORES_AND_INVARIANTS = re.compile(
    r"(global_score|test_score|test_recalls)\..*|verdicts\..*\.verdict"
    r"|performance\.scores\.\d+\.(score|interval|baselines).*|gain\..*\.(scores|gain|interval).*"
)
MAIN = "test_score.coalition", "test_score.local", "gain.total.gain", "verdicts.agreement.verdict"


def make_run(folder, *settings):
    return tclearn.run(SMALL, folder / "run", settings=settings).path


@pytest.fixture(scope="module")
def portable(tmp_path_factory):
    return make_run(tmp_path_factory.mktemp("portable"))


@pytest.fixture(scope="module")
def float32(tmp_path_factory):
    return make_run(tmp_path_factory.mktemp("float32"), FLOAT32, MLP)


def list_discarded_heights(value, path=()):
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from list_discarded_heights(inner, (*path, str(key)))
    elif value is not None:
        yield ".".join(path)


def forge(run, folder, place, change=-POINT_PPM):
    """Copy a run, and move one number of its summary or turn one word."""
    stated = summary(run)
    *parents, key = (int(key) if key.isdigit() else key for key in place.split("."))
    parent = reduce(getitem, parents, stated)
    if isinstance(parent[key], str):
        parent[key] = "undecided" if parent[key] == "held" else "held"
    else:
        parent[key] += change
    copy = shutil.copytree(run, folder / place)
    (copy / "run.json").write_text(json.dumps(stated), "utf-8")
    return copy


def audit_elsewhere(run, tolerance=None, error=0.0, **options):
    """Audit in another environment, in which every update is off by a share."""
    begin = BatchTraining.begin

    def add_error(trained):
        return replace(trained, delta=Delta(trained.delta.to_tensor() * (1 + error)))

    def begin_with_error(*arguments, **keywords):
        return begin(*arguments, **keywords).then(add_error)

    here = replace(provenance(), environment={"processor": "other"})
    with (
        patch.object(inputs, "provenance", lambda: here),
        patch.object(BatchTraining, "begin", begin_with_error),
    ):
        return tclearn.audit(run, level="L5", tolerance=tolerance, **options)


@pytest.mark.campaign
@pytest.mark.skipif("avx2" not in system.processor_flags(), reason="it has one set of kernels")
@pytest.mark.parametrize("batch", list_batches(3), ids=str)
def test_with_other_kernels_every_edited_score_and_invariant_is_a_finding(
    portable, float32, tmp_path, batch
):
    places = filter(SCORES_AND_INVARIANTS.fullmatch, list_discarded_heights(summary(portable)))
    runs = {place: forge(portable, tmp_path, place) for place in batch.take(thinned(places, MAIN))}
    assert runs
    expected = dict.fromkeys(runs, (1, 1)) | {"portable": (0, 0), "float32": (3, 0)}
    runs |= {"portable": portable, "float32": float32}

    strict = {name: ["audit", run, "--level", "L5"] for name, run in runs.items()}
    tolerant = {f"~{name}": [*words, "--tolerance", "0.1%"] for name, words in strict.items()}
    audits = call_elsewhere(strict | tolerant)
    assert {name: (audits[name][0], audits[f"~{name}"][0]) for name in runs} == expected


def test_a_claim_of_other_kernels_excuses_no_portable_baseline(portable, tmp_path):
    claiming = forge(portable, tmp_path, "environment.baseline kernels")
    (finding,) = audit_elsewhere(forge(claiming, tmp_path, "test_score.local"), "50%").findings
    score = summary(portable)["test_score"]["local"]
    assert (finding.expected, finding.found) == (
        f"test_score.local {score}",
        f"{score - POINT_PPM}",
    )


@pytest.mark.parametrize("place", MAIN)
def test_a_tolerance_skips_no_main_result_in_float32(float32, tmp_path, place):
    forged = forge(float32, tmp_path, place, -3 * POINT_PPM)
    assert audit_elsewhere(forged, "0.1%").exit_status == 1
    with_other_blocks = audit_elsewhere(forged, "0.1%", error=1e-5)
    assert with_other_blocks.exit_status == (1 if place == "test_score.coalition" else 3)


@pytest.mark.parametrize("place", ["global_score.final", "dimensions.row_counts.T"])
def test_a_tolerance_skips_neither_the_score_on_g_nor_a_row_count(float32, tmp_path, place):
    report = audit_elsewhere(forge(float32, tmp_path, place, POINT_PPM), "0.1%", error=1e-5)
    assert (report.exit_status, place in report.incomplete_because[0]) == (3, True)


def test_a_tolerance_skips_no_privacy_figure(tmp_path):
    pytest.importorskip("dp_accounting")
    run = make_run(tmp_path, "training.precision=float32", "privacy={epsilon: 2, level: hospital}")
    stated = summary(run)
    assert audit_elsewhere(run, "5%", error=1e-5).exit_status == 0
    slightly_less = {name: 0.98 * value for name, value in stated["privacy"]["epsilon"].items()}
    for key, value in {"patient_epsilon": 2.1, "level": "record", "epsilon": slightly_less}.items():
        edited = stated | {"privacy": stated["privacy"] | {key: value}}
        (run / "run.json").write_text(json.dumps(edited))
        (gap,) = audit_elsewhere(run, "5%", error=1e-5).incomplete_because
        assert f"privacy.{key}" in gap


def test_a_tolerance_takes_the_score_on_g_from_the_stored_model(float32):
    assert audit_elsewhere(float32, "90%", error=-0.4).exit_status == 0


def test_another_build_compares_all_results(portable, float32, tmp_path, monkeypatch):
    later = replace(provenance(), sources=bytes(32))
    monkeypatch.setattr(inputs, "provenance", lambda: later)
    for name, honest in {"portable": portable, "float32": float32}.items():
        runs = [honest, *(forge(honest, tmp_path / name, place) for place in MAIN)]
        assert [tclearn.audit(run, level="L5").exit_status for run in runs] == [0, 1, 3, 3, 3]


def test_another_build_excuses_no_deleted_result(portable, tmp_path, monkeypatch):
    later = replace(provenance(), sources=bytes(32))
    monkeypatch.setattr(inputs, "provenance", lambda: later)
    without_key, without_column = (shutil.copytree(portable, tmp_path / name) for name in "ab")
    stated = summary(portable)
    del stated["verdicts"]["agreement"]
    (without_key / "run.json").write_text(json.dumps(stated), "utf-8")
    table = without_column / "metrics/rounds.csv"
    rows = table.read_text("utf-8").splitlines()
    table.write_text("".join(row.partition(",")[2] + "\n" for row in rows), "utf-8")
    for run in without_key, without_column:
        assert tclearn.audit(run, level="L5").exit_status == 3


def test_a_tolerance_skips_no_result_of_own_code(tmp_path):
    (tmp_path / "own.py").write_text("def combine(updates, faulty):\n    return updates.mean(0)\n")
    (tmp_path / "small.yaml").write_text(SMALL + "combination: {rules: [own.py]}")
    run = tclearn.run(tmp_path / "small.yaml", tmp_path / "run", allow_code=True).path
    assert audit_elsewhere(run, "0.1%", allow_code=True).exit_status == 0
    report = audit_elsewhere(forge(run, tmp_path, "test_score.local"), "50%", allow_code=True)
    (gap,) = report.incomplete_because
    score = summary(run)["test_score"]["local"]
    assert (report.exit_status, f"{score}, found {score - POINT_PPM}" in gap) == (3, True)


@pytest.mark.parametrize(("error", "is_advised"), [(1e-5, True), (0.02, False)])
def test_the_tolerance_is_advised_only_if_it_covers_the_distance(float32, error, is_advised):
    assert audit_elsewhere(float32, error=error).may_be_rounding is is_advised
    assert audit_elsewhere(float32, "0.1%", error).exit_status == (0 if is_advised else 3)


def test_a_tolerance_bounds_the_last_digits_of_a_score_but_no_count(portable, tmp_path):
    rounded = forge(portable, tmp_path, "test_score.local", 17)
    report = audit_elsewhere(rounded)
    assert report.may_be_rounding
    assert "0.0017 %" in report.incomplete_because[0]
    assert [audit_elsewhere(rounded, share).exit_status for share in ("0.001%", "0.1%")] == [3, 0]
    miscounted = forge(portable, tmp_path, "gain.total.row_count", 1)
    assert audit_elsewhere(miscounted, "50%").exit_status == 1


def test_a_measurement_in_float32_may_lose_more_than_its_last_digits(portable, float32, tmp_path):
    def judge(run, share):
        change = share * summary(run)["global_loss"]["final"]
        folder = tmp_path / f"{run.parent.name}-{share}"
        return audit_elsewhere(forge(run, folder, "global_loss.final", change), "0.1%").exit_status

    assert [judge(float32, share) for share in (0.0005, 0.01, 0.1)] == [0, 3, 1]
    assert judge(portable, 0.0005) == 1


def test_baselines_that_amplify_their_rounding_are_no_finding(tmp_path):
    train = baselines.train_run_baselines

    def train_otherwise(scenario, coalition, workers):
        start = from_bytes(coalition.plan.model, coalition.first_model.file)
        return train(
            scenario, coalition, workers, {name: w * (1 + 2e-7) for name, w in start.items()}
        )

    unstable = "training.learning_rate=3", "training.epochs=4", "training.batch_size=8"
    with patch.multiple(
        baselines, train_run_baselines=train_otherwise, _make_cache_key=lambda *_: None
    ):
        run = make_run(tmp_path, MLP, *unstable)
    report = audit_elsewhere(run)
    assert (report.exit_status, report.findings, report.may_be_rounding) == (3, (), False)
