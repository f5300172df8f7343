"""Who learns of score sheets: observers, receivers of a shared copy, and readers of the ledger."""

import json

import pytest

import tclearn
from tclearn.analysis.leakage.matrix import observe
from tclearn.config.user_code.permission import code_allowed
from tests.support.program import called

pytestmark = pytest.mark.slow

RULE = """
def score(updates, patients, round):
    return 0.5

def combine(updates, faulty, round):
    round.invite(trainers=["hospital-3"], scorers=["hospital-2", "hospital-4"])
    return updates.mean(0)
"""


def run(folder, **more):
    (folder / "rule.py").write_text(RULE, "utf-8")
    rule = str(folder / "rule.py")
    keys = {
        "scenario": "sheets",
        "hospitals": 4,
        "rounds": 2,
        "model": "logistic",
        "signature": "Ed25519",
        "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
        "combination": {"scoring": rule, "rules": [rule]},
    }
    return tclearn.run(keys | more, folder / "run", workers=1, allow_code=True).path


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return run(tmp_path_factory.mktemp("sheets"))


def count_scores(folder):
    """The local scores that an eavesdropper, the first hospital and an auditor are given."""
    with code_allowed(True):
        rows = observe(folder, lambda *_: None, patients=True)[0].rows
    first = next(row for row in rows if row.observer.startswith("one hospital"))
    return [row.given.local_scores for row in (rows[0], first, rows[-1])]


def test_each_score_of_another_hospital_counts_once(folder):
    # Four hospitals score four updates, and then two score three. Each also gives two verdicts.
    eavesdropper, first, auditor = count_scores(folder)
    assert (eavesdropper, first) == (22 + 8, 18 + 6)
    assert 6 <= auditor - 22 <= 8  # a block needs the verdicts of a quorum


def test_encryption_hides_sheets_from_the_network_but_not_in_the_ledger(tmp_path):
    protection = {"transport": "hybrid", "trust": "B"}
    eavesdropper, _, auditor = count_scores(run(tmp_path, protection=protection))
    assert eavesdropper == 0
    assert 6 <= auditor - 22 <= 8


def test_a_shared_copy_warns_of_the_scores(folder, tmp_path):
    warnings = tclearn.share(folder, tmp_path / "copy").warnings
    assert sum("exact scores" in warning for warning in warnings) == 1


def test_json_has_the_scores_as_numbers(folder):
    block = json.loads(called("ledger", "show", folder, "2", "--json")[1])
    sheets = block["core"]["body"]["candidate"]["sheets"]
    assert sheets == [["hospital-2", [0.5] * 3], ["hospital-4", [0.5] * 3]]


def test_the_ledger_and_the_report_show_who_scored_and_who_is_invited(folder, tmp_path):
    status, shown, _ = called("ledger", "show", folder, "2")
    assert status == 0
    assert called("report", folder, "--out", tmp_path / "report.html")[0] == 0
    for text in (" ".join(shown.split()), (tmp_path / "report.html").read_text("utf-8")):
        assert "scored by" in text
        assert "to train: hospital-3" in text
        assert "to score: hospital-2, hospital-4" in text
    assert "scored by hospital-2, hospital-4 " in " ".join(shown.split())
