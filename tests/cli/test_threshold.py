"""`tclearn threshold`: five thresholds of a scenario, beside theory."""

import pytest

import tclearn as api
from tclearn.config.load import parse
from tclearn.reports.tolerance import advise
from tclearn.studies import running
from tclearn.studies.tolerance.designs import design_model_study
from tests.support.program import one_object, tclearn
from tests.support.studies import Here

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
hospitals: 4
rounds: 2
signature: Ed25519
protocol: {name: majority}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1}
faults: [{kind: silence, hospital: last}]
"""
UNLIKE = """
protocol:
  name: scp
  rule: quorum-sets
  quorum_sets:
    default: {threshold: 3, validators: [hospital-1, hospital-2, hospital-3, hospital-4]}
    hospital-1: {threshold: 2, validators: [hospital-1, hospital-2]}
"""


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch, tmp_path):
    monkeypatch.setattr(running, "choose", lambda *_: Here())
    monkeypatch.chdir(tmp_path)
    (tmp_path / "small.yaml").write_text(SMALL)


def test_it_finds_theorys_thresholds_and_a_full_run_convicts_those_who_fork(tmp_path):
    done = tclearn("threshold", "small.yaml", "--seeds", "1", "--margin", "2,5 %", "--json")
    assert done.returncode == 0, done.stderr
    result = one_object(done.stdout)
    thresholds = result["thresholds"]
    pairs = {name: (each["tolerated"], each["breaks"]) for name, each in thresholds.items()}
    assert pairs == {
        "model": (0, 1),
        "halt": (1, 2),
        "reject": (1, 2),
        "accept": (2, 3),
        "fork": (1, 2),
    }
    assert all(
        each["theory"] == each["breaks"] for name, each in thresholds.items() if name != "model"
    )
    scores = result["scores"]
    assert scores["honest"] - scores["attacked"][thresholds["model"]["attack"]]["1"] > 0.025
    assert (scores["margin"], result["weakest"]) == (0.025, ["model"])
    assert result["fork_run"]["forked"]
    assert result["fork_run"]["culprits"] == thresholds["fork"]["hospitals"]
    assert "the ledger forks" in (tmp_path / result["picture"]).read_text()
    folder = tmp_path / result["directory"]
    page = (tmp_path / result["page"]).read_text()
    assert "With 1 malicious of 4 hospitals, the model goes bad. With 2, the ledger halts" in page
    assert page.index('data-chart="threshold"') < page.index("</header>")
    assert 'id="fork"' in page
    assert 'class="absent"' not in page
    assert tclearn("report", result["directory"], "--out", "again.html").returncode == 0
    assert (tmp_path / "again.html").read_text() == page
    (folder / "threshold.json").write_text('{"scenario": 1}')
    assert "threshold.json is damaged: scenario" in tclearn("report", folder).stderr
    again = tclearn("study", folder / "model.yaml", "--out", folder / "model", "--resume")
    assert again.returncode == 0, again.stderr


def test_hospitals_that_trust_differently_agree_with_theory_too():
    text = SMALL.replace("protocol: {name: majority}\n", "") + UNLIKE
    result = api.threshold(text, seeds=1)
    assert (result.thresholds["fork"].agrees, result.thresholds["halt"].agrees) == (True, True)
    assert result.thresholds["fork"].hospitals == ("hospital-2",)
    assert repr(result).splitlines()[-1].startswith("Weakest point: with 1 malicious hospital")


def test_only_attacks_that_fit_the_scenario_are_tried():
    def attacks(scheme):
        scenario = parse(SMALL, "small", overrides=[f"training.scheme={scheme}"])
        return set(design_model_study(scenario, "3 %", 1)["sweep"]["attack"])

    assert attacks("fedavg") - attacks("sequential") == {"a-little", "inner-product", "min-max"}


@pytest.mark.parametrize(
    ("failure", "settings", "advice"),
    [
        ("model", [], "--set 'admission={}'"),
        ("model", ["proof={norm_bound: 1}"], "--set proof=none"),
        ("model", ["admission={}"], "combination.rules"),
        ("model", ["training.scheme=sequential"], "validation.conformal"),
        ("fork", ["protocol.rule=majority"], "--set protocol.rule=two-thirds"),
        ("halt", ["hospitals=5"], "Try 7 hospitals"),
    ],
)
def test_the_advice_is_a_change_that_the_scenario_allows(failure, settings, advice):
    assert advice in advise(failure, parse(SMALL, "small", overrides=settings))


@pytest.mark.parametrize("words", [("--margin", "-1"), ("--margin", "nan"), ("--seeds", "0")])
def test_a_bad_option_is_one_sentence_and_writes_nothing(words, tmp_path):
    done = tclearn("threshold", "small.yaml", *words)
    assert done.returncode == 2
    assert f"{words[0]}: expected" in done.stderr
    assert not (tmp_path / "studies").exists()
