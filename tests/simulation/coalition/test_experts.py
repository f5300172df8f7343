"""Opinions from experts' own patients and from answer files; reviews from sums."""

import json

import numpy as np
import pytest

from tclearn.fl.errors import DataError
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.answers import read_answers
from tclearn.simulation.coalition.wire.messages import ReviewSums
from tclearn.simulation.runs.reading.history import rated_models
from tests.support.engine import SMALL, check_harmless, run
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

OPINION = {"kind": "opinion", "hospital": "hospital-2", "from_round": 1}


def test_experts_rate_a_model_on_their_own_patients(tmp_path):
    done = run(tmp_path, data={"expert_fraction": "50 %"}, notices=[OPINION])
    check_harmless(done)
    (rated,) = rated_models(done.folder / "ledger" / "hospital-1")
    spec, cohort = done.coalition.plan.model, done.coalition.cohort
    weights = from_bytes(spec, done.coalition.first_model.file)
    sets = cohort.expert_sets[1], cohort.shares[1].local
    own, local = (evaluate(spec, weights, each, "accuracy") for each in sets)
    assert rated.ratings["hospital-2"] == own != local


def test_each_answer_reaches_the_ledger_once_and_the_run_keeps_the_file(tmp_path):
    answers = tmp_path / "answers.csv"
    answers.write_text("height,rating\n0,10 %\n1,0.8\n")
    notices = json.dumps([OPINION | {"answers": answers.name}])
    (tmp_path / "s.yaml").write_text(SMALL.replace("rounds: 2", f"rounds: 6\nnotices: {notices}"))
    assert tclearn("run", tmp_path / "s.yaml", "--out", tmp_path / "run").returncode == 0
    rated = rated_models(tmp_path / "run" / "ledger" / "hospital-1")
    assert [(each.height, each.median) for each in rated] == [(0, 100_000), (1, 800_000)]
    assert tclearn("ledger", "export", tmp_path / "run", "--csv").stdout.count(",opinion,") == 2
    answers.unlink()
    assert tclearn("audit", tmp_path / "run", "--level", "L4").returncode == 0


@pytest.mark.parametrize(
    "content",
    [
        b"height,rating\n3,0.8\n4,\n",
        "Height;Rating;Note\r\n3;0,8;très bon\r\n".encode("utf-8-sig"),
        "rating\theight\n 80 % \t3.0\n".encode("utf-16"),
    ],
)
def test_answers_are_read_as_people_save_them(tmp_path, content):
    (tmp_path / "a.csv").write_bytes(content)
    assert read_answers(tmp_path / "a.csv") == {3: 800_000}


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("height,rating\n3,80\n", "line 2, column 'rating': expected 0 to 1"),
        ("height,rating\n1,1\n-3,0.5\n", "line 3, column 'height'"),
        ("height,rating\n3,0.5\n3,0.6\n", "two different ratings"),
        ("height,ratings\n3,0.5\n", "did you mean 'ratings'"),
        ("", "a.csv"),
    ],
)
def test_a_faulty_answer_is_named(tmp_path, content, message):
    (tmp_path / "a.csv").write_text(content)
    with pytest.raises(DataError, match=message):
        read_answers(tmp_path / "a.csv")


def stages(done):
    return {row.stage for row in done.outcome.stages}


def test_a_site_with_many_gaps_is_suspended_and_no_record_travels(tmp_path):
    lines = ["site,a,b,c,d,y"]
    for row, values in enumerate(np.random.default_rng(1).normal(size=(800, 4)).round(3)):
        cells = [str(each) for each in values]
        if row % 8 == 3:  # every other row of the last site
            cells[1:] = [""] * 3
        lines.append(f"s{row % 4},{','.join(cells)},{int(values[0] > 0)}")
    (tmp_path / "t.csv").write_text("\n".join(lines))
    data = {
        "source": str(tmp_path / "t.csv"),
        "label": "y",
        "patient": "each-row",
        "site": "site",
        "partition": "by-site",
    }
    data["missing"] = {"values": [""]}
    done = run(tmp_path, rounds=3, data=data, review={"reviewers": 2, "every": 9})
    check_harmless(done)
    decided = [row.type.value for row in done.outcome.rounds if row.about]
    assert decided == ["quality", "quality", "quality", "rejected"]
    assert stages(done) & {"review", "records"} == {"review"}


def test_images_can_be_reviewed_from_sums_also_if_a_member_sends_none(tmp_path):
    def lost(_, sender, message):
        return [] if sender == "hospital-4" and isinstance(message, ReviewSums) else [message]

    review = {"reviewers": 3, "every": 9, "images": "sums"}
    data = {"source": "centred-lesions"}
    done = run(tmp_path, rounds=6, data=data, review=review, change=lost)
    assert done.types.count("quality") == 3
    assert all(0 < line["noise"] < 1_000_000 for line in done.lines("review"))
    assert "records" not in stages(done)
