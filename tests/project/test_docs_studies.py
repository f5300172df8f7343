"""The bold answers of the first study and the worked examples, against formulas and real runs."""

import re
from math import comb

import pytest
from scipy.stats import binom

import tclearn
from tclearn.studies.results_schema import StudyFacts
from tests.support.places import ROOT

pytestmark = pytest.mark.slow

PAGES = [(ROOT / "docs" / name).read_text("utf-8") for name in ("studies.md", "worked-examples.md")]
SECTIONS = re.split(r"^##+ ", "".join(PAGES), flags=re.MULTILINE)


@pytest.fixture
def ask(tmp_path):
    def run(name, answers):
        """Run a study of the page, after checking that the page states these answers."""
        (section,) = (text for text in SECTIONS if f"title={name}.yaml" in text)
        stated = re.findall(r"\d+(?:\.\d)?", section.split("**")[1])
        assert list(map(float, stated)) == pytest.approx(answers, abs=0.05)
        text = section.split("```")[1].partition("\n")[2]
        tclearn.study(text, tmp_path / name, workers=1)
        results = StudyFacts.model_validate_json((tmp_path / name / "results.json").read_bytes())
        assert results.as_expected
        return results

    return run


def test_the_first_study_finds_the_forks_that_the_quorum_says(ask):
    fewest = [2 * quorum - 9 for quorum in (5, 6, 7)]
    intervals = [threshold.interval for threshold in ask("forks", fewest).thresholds]
    assert intervals == [[count - 1, count] for count in fewest]


def test_forks_and_halts_begin_where_the_quorum_says(ask):
    fewest = [count for quorum in (5, 6, 7) for count in (2 * quorum - 9, 9 - quorum + 1)]
    forks, halts = fewest[::2], fewest[1::2]
    thresholds = ask("quorum", forks + halts).thresholds
    assert not any(threshold.provisional for threshold in thresholds)
    intervals = [threshold.interval for threshold in thresholds]
    assert intervals == [[count - 1, count] for count in fewest]


def test_a_crash_raises_the_threshold_of_a_fork(ask):
    (threshold,) = ask("crash", [2 * 5 - 6]).thresholds
    assert threshold.interval == [3, 4]


def test_random_outages_halt_at_the_hypergeometric_rate(ask):
    rate = comb(3, 2) ** 3 / comb(9, 4)
    (cell,) = ask("outage", [100 * rate]).cells
    assert cell.estimate.low < rate < cell.estimate.high
    assert cell.estimate.theory == pytest.approx(rate, abs=1e-4)


def test_pbft_sends_the_messages_of_the_textbook_in_one_view(ask):
    counts = [2 * n * (n - 1) for n in (4, 7, 10)]
    cells = ask("messages", counts).cells
    assert [cell.estimate.value for cell in cells] == counts
    assert [cell.measures["views"]["max"] for cell in cells] == [1, 1, 1]


def test_each_silent_primary_costs_a_view_of_twice_the_length(ask):
    cells = ask("primaries", [2, 3, 4]).cells
    assert [cell.estimate.value for cell in cells] == [2, 3, 4]
    assert [cell.measures["latency_us"]["mean"] // 10**6 for cell in cells] == [1, 3, 7]


def test_a_decision_follows_the_healing_within_a_second(ask):
    assert [cell.estimate.value // 10**6 for cell in ask("healing", [10, 40]).cells] == [10, 40]


def test_a_good_model_is_adopted_at_the_binomial_rate(ask):
    rates = [binom.sf(4, 7 - faulty, 0.9) for faulty in range(3)]
    cells = ask("vetoes", [100 * rate for rate in rates]).cells
    for cell, rate in zip(cells, rates, strict=True):
        assert cell.estimate.low < rate < cell.estimate.high
