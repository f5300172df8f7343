"""Early passes give provisional thresholds, and change nothing in the final result."""

import subprocess
import sys
from contextlib import nullcontext

import pytest

from tclearn.formatting.terminal import plain
from tclearn.studies import running
from tclearn.studies.errors import StudyError
from tclearn.studies.presentation.tables import result_parts
from tclearn.studies.results import load_study
from tclearn.studies.running import StudyInterruptedError, run_study
from tclearn.studies.scheduling.scheduler import Progress
from tests.support.own_code import EXAMPLES, allowed
from tests.support.studies import RATES, SMALL, Here, files, planned, run

pytestmark = pytest.mark.slow

PORTFOLIO = """
study: portfolio
scenario: {rounds: 1, hospitals: 4, protocol: {name: majority}}
question: {kind: threshold, of: agreement, adversaries: [split, guided, twins]}
replications: 14
"""


class Counting(Here):
    def __init__(self):
        self.computed = []

    def submit(self, function, task, first, count):
        self.computed += [(repr(task), index) for index in range(first, first + count)]
        return super().submit(function, task, first, count)


@pytest.fixture
def engine(monkeypatch):
    engine = Counting()
    monkeypatch.setattr(running, "open_engine", lambda *_: nullcontext(engine))
    return engine


def test_passes_change_no_result_and_compute_nothing_twice(engine, tmp_path):
    results = run_study(planned(), tmp_path / "passes")
    assert results.summary == run(planned(), Here(), tmp_path / "plain")
    assert files(tmp_path / "passes" / "cells") == files(tmp_path / "plain" / "cells")
    assert len(engine.computed) == len(set(engine.computed))
    assert not (tmp_path / "passes" / "parts").exists()


def test_a_quick_study_runs_both_sides_of_theory_and_resumes_to_the_whole(engine, tmp_path):
    quick = run_study(planned(), tmp_path / "s", quick=True).facts
    assert len(engine.computed) <= 4 * 2 * 2
    assert all(each.provisional and each.agrees is None for each in quick.thresholds)
    whole = run_study(planned(), tmp_path / "s", resume=True).facts
    assert whole.provisional is None
    assert [each.interval for each in whole.thresholds] == [
        each.interval for each in quick.thresholds
    ]
    assert run_study(planned(), tmp_path / "s", resume=True, quick=True).facts == whole


def test_an_early_pass_bisects_where_theory_is_silent(engine, tmp_path):
    slow = planned(SMALL, "sweep.hospitals=[7]", "network={gst: 1 ms, before_gst: {loss: 1 %}}")
    facts = run_study(slow, tmp_path, quick=True).facts
    assert [(each.theory, each.interval) for each in facts.thresholds] == [(None, [2, 3])] * 2


def test_an_interruption_leaves_the_last_pass_as_the_result(engine, tmp_path):
    passes = []

    class Watching(Progress):
        provisional = staticmethod(passes.append)

    with pytest.raises(StudyInterruptedError):
        run_study(planned(), tmp_path, progress=Watching(), stopped=lambda: bool(passes))
    stored = load_study(tmp_path)
    assert stored.facts.thresholds == passes[0].thresholds
    assert "provisional, with at most 1 run" in repr(stored)


def test_few_runs_refute_no_expectation(engine, tmp_path):
    study = planned(SMALL, "expect=[{thresholds: {located: 0}}]")
    results = run_study(study, tmp_path, quick=True)
    assert (results.as_expected, results.refuted) == (False, False)
    lines = plain(result_parts(results.facts, tmp_path)).splitlines()
    assert "undecided" in lines


def test_an_early_pass_may_refute_theory_but_never_agrees_with_it(engine, tmp_path):
    sound = run_study(planned(PORTFOLIO), tmp_path / "sound", quick=True)
    assert sound.facts.thresholds[0].agrees is None
    assert "search unfinished" in repr(sound)
    assert "agrees" not in repr(sound)
    vote = (EXAMPLES / "vote.py").read_text()
    (tmp_path / "hasty.py").write_text(vote.replace("self.me.convinced(alike)", "alike"))
    with allowed():
        hasty = planned(PORTFOLIO, f"scenario.protocol.name={tmp_path / 'hasty.py'}")
        assert run_study(hasty, tmp_path / "hasty", quick=True).facts.thresholds[0].agrees is False


def test_early_passes_skip_the_guided_search_and_the_control_is_short(engine, tmp_path):
    run_study(planned(PORTFOLIO), tmp_path, quick=True)
    assert {index for _, index in engine.computed} == {0, 2}
    (threshold,) = run_study(planned(PORTFOLIO), tmp_path, resume=True).facts.thresholds
    assert [probe["replications"] for probe in threshold.probes[:2]] == [12, 14]


def test_only_thresholds_have_a_quick_form(tmp_path):
    with pytest.raises(StudyError, match="--quick: applies to thresholds"):
        run_study(planned(RATES), tmp_path, quick=True)


def test_a_script_without_a_main_guard_runs_once(tmp_path):
    script = tmp_path / "mine.py"
    script.write_text(f"import tclearn\nprint('starts')\ntclearn.study({RATES!r}, workers=1)\n")
    done = subprocess.run([sys.executable, script], cwd=tmp_path, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "starts\n"), done.stderr
