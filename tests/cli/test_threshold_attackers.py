"""`threshold --attackers` attacks the model with one number, and claims nothing about others."""

from contextlib import nullcontext
from pathlib import Path

import pytest
from pydantic import TypeAdapter

import tclearn as api
from tclearn.formatting.terminal import plain
from tclearn.reports.threshold.report import _chart_thresholds, tolerance_page
from tclearn.reports.threshold.text import compare_with_third
from tclearn.studies.errors import StudyError
from tclearn.studies.threshold import aimed_breaks, measuring
from tclearn.studies.threshold.attacks import AttackPlan
from tclearn.studies.threshold.model_threshold import _read_only_drop
from tclearn.studies.threshold.result import Certainty, ScoreDrop, ToleranceFacts
from tests.support.program import one_object, tclearn
from tests.support.studies import Here
from tests.support.thresholds import keep_attacks, only_poison

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
hospitals: 4
rounds: 2
signature: Ed25519
model: logistic
validation: none
training: {scheme: fedavg, steps: 3, baselines: none}
"""


@pytest.fixture(autouse=True)
def team_sizes(monkeypatch, tmp_path):
    """Compute in this process, and collect the number of attackers of each plan that runs."""
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    monkeypatch.chdir(tmp_path)
    Path("small.yaml").write_text(SMALL, "utf-8")
    keep_attacks(monkeypatch, "sign-flip x20")
    only_poison(monkeypatch)
    sizes, apply_to = set(), AttackPlan.apply_to

    def record(plan, control):
        sizes.add(len(plan.hospitals))
        return apply_to(plan, control)

    monkeypatch.setattr(AttackPlan, "apply_to", record)
    return sizes


def test_only_that_number_attacks_even_if_it_breaks_the_ledger(team_sizes):
    command = "threshold", "small.yaml", "--quick", "--seeds", "3", "--out", "two", "--resume"
    result = one_object(tclearn(*command, "--attackers", "2", "--json").stdout)
    row = result["thresholds"]["model"]
    assert (row["attackers"], row["tolerated"], row["breaks"]) == (2, None, 2)
    assert team_sizes == {0, 2}
    (drop,) = result["scores"]["drops"]
    assert (len(drop["hospitals"]), drop["searched"]) == (2, True)
    assert Path("two", row["scenario_file"]).is_file()

    table, answer, details = tclearn(*command, "--attackers", "2").stdout.split("\n\n")
    assert [line.split()[0] for line in table.splitlines()[-3:-1]] == ["attackers", "2"]
    assert " ".join(answer.split()).endswith("not tolerate 2 attackers.")
    facts = TypeAdapter(ToleranceFacts).validate_json(Path("two/threshold.json").read_bytes())
    (cells,) = _chart_thresholds(facts).panels[0].groups["Model"].values()
    assert [cell is not None for cell in cells] == [False, True, False, False]
    page = tolerance_page(Path("two"))
    assert page.picture.lines[0].look == "points"
    assert "only with 2 attackers" in page.sections[0].words
    assert "only if 2 attackers are tolerated" in details

    for other in ("--attackers", "1"), ():
        assert tclearn(*command, *other).returncode == 2


def test_a_tolerated_number_meets_the_targeted_attacks_and_implies_no_threshold(monkeypatch):
    teams = []
    monkeypatch.setattr(
        aimed_breaks, "measure_aimed_harms", lambda _, plan, *a, **k: teams.append(plan) or ()
    )
    result = api.threshold("small.yaml", attackers=2, margin=99, seeds=2, quick=True)
    row = result.thresholds["model"]
    assert (row.attackers, row.tolerated, row.breaks) == (2, 2, None)
    assert [len(plan.hospitals) for plan in teams] == [2]
    lines = plain(result.parts(verbose=True)).splitlines()
    assert "never" not in next(line for line in lines if line.startswith("model "))


@pytest.mark.parametrize(
    ("value", "flags", "numbers", "certainty"),
    [
        (0.5, {"decided": True}, (None, 3), Certainty.DECIDED),
        (0.5, {"decided": False}, (None, 3), Certainty.OPEN),
        (0.0, {"decided": True}, (3, None), Certainty.DECIDED),
        (0.0, {"decided": True, "untested": True}, (None, None), Certainty.UNTESTED),
    ],
)
def test_the_row_follows_the_one_drop(value, flags, numbers, certainty):
    drop = ScoreDrop(attack="nan", hospitals=tuple("abc"), value=value, low=0, high=1, **flags)
    row = _read_only_drop(drop, 0.03)
    assert ((row.tolerated, row.breaks), row.certainty) == (numbers, certainty)
    assert row.may_tolerate_break == (certainty is Certainty.OPEN)
    assert "undecided" in compare_with_third({"model": row}, 9)


@pytest.mark.parametrize("count", [0, -1, 4, 1.5, True, "2"])
def test_an_impossible_number_is_refused_before_anything_is_written(count):
    with pytest.raises(StudyError, match="--attackers"):
        api.threshold("small.yaml", "out", attackers=count)
    assert not Path("out").exists()
