"""``tclearn screen``, and scenarios that end with a screening."""

import json
from pathlib import Path

import numpy as np
import pytest

from tclearn.fl.data.ageing import ageing
from tclearn.reports.run.screening_part import screening_section
from tclearn.simulation.runs.reading.results import load_run
from tclearn.simulation.screening.trial import auc
from tests.support.program import called, summary, tclearn, unwrapped

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def one_vault(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep one vault and not three: each takes a third of a second."""
    monkeypatch.setattr("tclearn.demonstrations.screening.years.PERSONS", 1)


@pytest.mark.parametrize(("cohort", "model"), [("breast-cancer", "mlp"), ("ageing", "logistic")])
def test_patients_are_told_what_the_model_says(cohort: str, model: str) -> None:
    words = ("--cohort", cohort, "--model", model, "--patients", "3", "--json")
    status, out, err = called("screen", *words)
    found = json.loads(out)
    assert status == 0, err
    assert found["same_class"] == 1
    assert found["same_as_learned"] >= 0.6
    assert found["worst_error"] < 0.02
    made = found["arithmetic"]
    # Sums over 16 slots; over 32 slots, and then over 32 blocks of squares. One more for the mask.
    counts = {"logistic": (5, 1, 4), "mlp": (11, 2, 10)}[model]
    assert (made["additions"], made["multiplications"], made["rotations"]) == counts
    assert made["levels_left"] == 0
    assert 0.5 <= found["worst_error"] * 2 ** made["precision_bits"] < 1
    assert found["sees"]["cloud"] == []
    assert found["sees"]["patient"] == ["record", "score"]
    assert ("vaults" in found) == (cohort == "ageing")
    if "vaults" in found:
        vaults = found["vaults"]
        assert vaults["same_class"] == 1
        assert vaults["cloud_reads"] == []
        assert (vaults["backup_opens"], vaults["opens_without_key"]) == (True, False)


def test_the_table_of_oasis_is_read_and_those_who_agree_join_a_study(tmp_path: Path) -> None:
    """Made-up people in a file of the form of `oasis_longitudinal.csv`."""
    data, rows = ageing(), np.arange(400)
    header = "Subject ID,MRI ID,Group,Visit,MR Delay,M/F,Hand,Age,EDUC,SES,MMSE,CDR,eTIV,nWBV,ASF"
    lines = [header]
    for row in rows:
        sex, age, education, status, *others = data.measurements[row]
        group = "Demented" if data.labels[row] else "Nondemented"
        social = "" if row % 20 == 0 else f"{status:.0f}"
        lines.append(
            f"OAS2_{row // 4:04},M{row},{group},{row % 4 + 1},0,{'FM'[int(sex)]},R,{age:.0f},"
            f"{education:.0f},{social},{others[0]:.0f},0,{others[1]:.0f},{others[2]},{others[3]}"
        )
    (tmp_path / "oasis_longitudinal.csv").write_text("\n".join(lines) + "\n")
    words = ("--cohort", "oasis_longitudinal.csv", "--patients", "1", "--join", "joined.csv")
    done = tclearn("screen", *words, cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    columns = ("data.label=class", "data.patient=patient", "data.source=joined.csv")
    gaps = ("data.missing.values=['']", "data.columns.categories=[M/F]", "hospitals=1")
    settings = [word for each in (*columns, *gaps) for word in ("--set", each)]
    done = tclearn("data", "check", "quickstart", "--set", "faults=[]", *settings, cwd=tmp_path)
    assert done.returncode == 0, done.stderr


def test_a_scenario_ends_with_a_screening(tmp_path: Path) -> None:
    small = ("--set", "screening.patients=2", "--set", "rounds=1", "--set", "signature=Ed25519")
    done = tclearn("run", "screening", *small, "--out", "run", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert "2 patients under encryption, 100.0 % classified as in plaintext" in unwrapped(
        done.stdout
    )
    assert summary(tmp_path / "run")["screening"]["sees"]["cloud"] == []
    (section,) = screening_section(load_run(tmp_path / "run"))
    assert [getattr(part, "key", None) for part in section.parts] == ["screening", "screening-sees"]


def test_faulty_words_are_answered_by_a_sentence(tmp_path: Path) -> None:
    faults = {
        (
            "screen",
            "--cohort",
            "oasis",
        ): "oasis: no such cohort; known cohorts: breast-cancer, ageing",
        ("screen", "--model", "cnn"): "--model cnn: expected logistic or mlp",
        ("screen", "x", "--cohort", "ageing"): "a RUN has its own cohort and model",
        ("run", "screening", "--set", "data.test_fraction=0%"): "screening needs a test set T",
        (
            *("run", "screening", "--set"),
            "model={kind: mlp, hidden: [8, 8, 8]}",
        ): "3 hidden layers need 6 levels of encrypted multiplication, and screening supports 2",
    }
    for words, sentence in faults.items():
        done = tclearn(*words, cwd=tmp_path)
        assert (done.returncode, done.stdout) == (2, "")
        assert sentence in done.stderr


def test_the_auc_is_the_share_of_pairs_in_order() -> None:
    rng = np.random.default_rng(0)
    found, labels = rng.integers(0, 9, 60).astype(float), rng.integers(0, 2, 60)
    pairs = [
        1.0 if ill > well else 0.5 * (ill == well)
        for ill in found[labels == 1]
        for well in found[labels == 0]
    ]
    assert auc(found, labels) == pytest.approx(np.mean(pairs))


@pytest.mark.parametrize("model", ["{kind: logistic, from_zero: true}", "{kind: mlp, hidden: [4]}"])
def test_a_rare_outcome_is_screened_at_the_cut_off_of_its_run(tmp_path, model):
    rng = np.random.default_rng(2)
    features = rng.normal(size=(800, 2))
    is_ill = rng.random(800) < 1 / (1 + np.exp(2.2 - 1.2 * features[:, 0]))
    rows = (f"{a:.3f},{b:.3f},{int(ill)}" for (a, b), ill in zip(features, is_ill, strict=True))
    (tmp_path / "patients.csv").write_text("\n".join(["a,b,ill", *rows]), "utf-8")
    scenario, out = tmp_path / "rare.yaml", tmp_path / "run"
    scenario.write_text(
        f"{{scenario: rare, hospitals: 2, rounds: 3, model: {model}, screening: {{patients: 20}},"
        " data: {source: patients.csv, label: ill, patient: each-row, test_fraction: 2 %},"
        " training: {scheme: fedavg, baselines: none},"
        " validation: {score: likelihood, report: auroc}}",
        "utf-8",
    )
    status, _, err = called("run", str(scenario), "--out", str(out))
    assert status == 0, err
    facts = load_run(out).facts
    stated = {each.metric: each.score for each in facts.performance.scores if each.site is None}
    screening, diagnoses = facts.screening, facts.screening.diagnoses
    assert screening.cut_off == facts.performance.cut_off < 0.5
    assert stated["sensitivity at cut-off"] > stated["sensitivity"]
    assert 1 - diagnoses.missed / diagnoses.ill == pytest.approx(
        stated["sensitivity at cut-off"] / 1e6, abs=1e-5
    )
    if "logistic" in model:
        again = json.loads(called("screen", str(out), "--json")[1])
        assert (again["cut_off"], again["diagnoses"]["missed"]) == (
            screening.cut_off,
            diagnoses.missed,
        )
        assert f"{screening.cut_off:.3g}" in called("screen", str(out), "--patients", "1")[1]
