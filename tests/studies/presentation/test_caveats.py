"""A study's sentences claim no more than its runs show, and its commands work as printed."""

import json
import shlex
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.execution.cell import replications
from tclearn.studies.measures.rows import CUSTOM_CURVES
from tclearn.studies.presentation.description import describe
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.presentation.page_words import word_verdict
from tests.support.program import tclearn
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = """
study: x
scenario:
  {hospitals: 4, rounds: 1, protocol: pbft, time_limit: 20 s,
   network: {tcp: false, uplink: unlimited}}
verdicts: {asked: false}
question: {kind: quantile, of: latency_us}
replications: 1
"""


def summarise(run_count, *settings):
    def repeat_first_run(cell):
        (line,) = replications(cell.task, 0, 1).lines
        return [json.loads(line)] * run_count

    return summarise_rows(planned(STUDY, *settings), repeat_first_run)


@pytest.mark.parametrize(
    ("quantile", "confidence", "needed"), [(99, 95, 368), (50, 95, 6), (10, 99, 51)]
)
def test_a_quantile_of_too_few_runs_says_how_many_it_takes(quantile, confidence, needed):
    settings = f"question.quantile={quantile} %", f"question.confidence={confidence} %"
    (warning,) = describe(summarise(needed - 1, *settings)).conditions
    assert f"needs {needed} runs" in warning

    enough = summarise(needed, *settings)
    assert enough.cells[0].estimate.high is not None
    assert not describe(enough).conditions


def test_a_finite_quantile_is_not_called_the_highest_beside_an_infinite_one():
    results = summarise(6, "faulty={count: [0, 1, 2], placement: leaders, fault: silence}")
    assert "among finite estimates, it is highest with 1 faulty" in describe_finding(results)

    sizes = "sweep.hospitals=[4, 7, 10]", "faulty={count: 2, fault: silence}"
    assert "among finite estimates" in describe_finding(summarise(6, *sizes))


def test_the_page_does_not_count_an_open_expectation_as_refuted():
    claims = "expect=[{at_most: 1 s}, {at_most: 1 ms}, {at_most: 1 s, based_on: interval}]"
    results = summarise(2, claims)
    refuted = results.expectations[1].expects
    assert word_verdict(results)[2] == f'1 of 3 expectations not met: "{refuted}"; 1 undecided.'


@pytest.mark.parametrize("options", [[], ["--verbose"]])
def test_the_command_that_shows_a_fork_of_an_own_protocol_runs(tmp_path, options):
    shutil.copy(Path(__file__).parents[3] / "examples" / "vote.py", tmp_path)
    (tmp_path / "x.yaml").write_text(
        "{study: x, scenario: {hospitals: 4, rounds: 1, protocol: {name: vote.py}},"
        " faulty: {count: 2, fault: split}, question: {kind: rate, of: fork}, replications: 1}"
    )
    done = tclearn("study", "x.yaml", "--workers", "1", "--allow-code", *options, cwd=tmp_path)
    (line,) = (line for line in done.stdout.splitlines() if "--show" in line)
    assert tclearn(*shlex.split(line.partition("tclearn")[2]), cwd=tmp_path).returncode == 0


def test_the_command_that_resumes_a_study_keeps_its_folder_in_one_word(tmp_path):
    (tmp_path / "my study").mkdir()
    (tmp_path / "my study" / "study.json").write_text('{"status": "interrupted"}')
    advice = tclearn("report", "my study", cwd=tmp_path).stderr
    assert shlex.split(advice)[-3:] == ["--out", "my study", "--resume"]


@pytest.mark.parametrize("of", ["latency_us", "custom_loss"])
def test_a_mean_that_omits_runs_is_not_ranked(of):
    values = {4: [1, 1, None, None], 5: [5000] * 4, 7: [9000] * 4}
    (line,) = replications(planned(STUDY).families[0].cell(0).task, 0, 1).lines
    plan = planned(STUDY, "question={kind: mean, of: latency_us}", "sweep.hospitals=[4, 5, 7]")
    if of == "custom_loss":
        plan = replace(
            plan,
            families=[
                replace(family, question=replace(family.question, of=of))
                for family in plan.families
            ],
        )

    def list_rows(cell):
        row = json.loads(line) | {CUSTOM_CURVES: {"custom_loss": {}}, "custom_loss": 1}
        return [row | {of: value} for value in values[cell.axes["hospitals"]]]

    finding = describe_finding(summarise_rows(plan, list_rows))
    assert "is lowest with 5 hospitals" in finding
    assert "1 cell unranked" in finding
