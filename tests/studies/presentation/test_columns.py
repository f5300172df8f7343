"""A question that lists several metrics gets a column for each."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.formatting.parts import strip_styles
from tclearn.reports.page.parts import list_main_charts
from tclearn.reports.study.report import study_page
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.presentation.overview import overview_tables
from tclearn.studies.results import load_study
from tclearn.studies.running import run_study
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

STUDY = """
study: columns
scenario: {rounds: 1, protocol: pbft}
sweep: {hospitals: [4, 7]}
question: {kind: mean, of: [latency_us, messages, agreement], against: {hospitals: 4}}
replications: 3
"""


def read_column(table, position):
    return [strip_styles(row[position]) for row in table.rows]


@pytest.mark.parametrize("kind", ["mean", "difference"])
def test_each_column_has_the_numbers_of_a_study_that_asks_only_for_it(tmp_path, kind):
    def run(name, *settings):
        study = planned(STUDY, f"question.kind={kind}", *settings)
        return load_study(run_study(study, tmp_path / name, engine=Here()).path)

    listed = run("listed")
    first = run("first", "question.of=latency_us")
    second = run("second", "question.of=messages")
    assert (listed.path / "results.csv").read_bytes() == (first.path / "results.csv").read_bytes()
    cells = zip(listed.facts.cells, first.facts.cells, second.facts.cells, strict=True)
    for cell, of_first, of_second in cells:
        assert cell.model_copy(update={"columns": {}}) == of_first
        assert cell.columns["messages"] == (of_second.difference or of_second.estimate.numbers)

    tables = list(overview_tables(listed.facts))
    assert [table.key for table in tables] == ["metrics", "differences"][kind == "difference" :]
    assert study_page(listed).picture == tables[0]
    for table in tables:
        assert [heading.partition(",")[0] for heading in table.columns[1:]] == [
            "latency",
            "messages",
            "agreement",
        ]
        for name in ("table.md", "table.tex"):
            assert read_column(table, 2)[1].split()[0] in (listed.path / name).read_text("utf-8")
    if kind == "mean":
        for position, alone in enumerate((first, second), 1):
            for table, own in zip(tables, overview_tables(alone.facts), strict=True):
                assert read_column(table, position) == read_column(own, 1)


def test_a_column_decides_the_fidelity_and_what_is_measured():
    study = planned(STUDY, "question.of=[test_score, test_best, membership_auc, round_us]")
    task = study.families[0].task
    assert (task.fidelity, task.scores_test_set, task.infers_membership) == ("full", True, True)


@pytest.mark.parametrize(
    ("question", "words"),
    [
        ("{kind: rate, of: [agreement, termination]}", "a mean or a difference"),
        ("{kind: mean, of: [messages, mesages]}", "did you mean 'messages'"),
        ("{kind: mean, of: [messages, messages]}", "twice"),
        ("{kind: mean, of: [messages, halt]}", "termination"),
        ("{kind: mean, of: []}", "question.of"),
    ],
)
def test_a_bad_list_is_refused(question, words):
    with pytest.raises(ScenarioError, match=words):
        planned(f"study: bad\nscenario: {{rounds: 1}}\nquestion: {question}")


def test_a_finding_does_not_compare_a_reference_with_itself(tmp_path):
    settings = "question.kind=difference", "question.of=messages", "sweep.hospitals=[4, 7, 10]"
    finding = describe_finding(run_study(planned(STUDY, *settings), tmp_path, engine=Here()).facts)
    assert "lowest with 7 hospitals" in finding


def test_differences_that_may_all_be_zero_are_called_unclear(tmp_path):
    settings = "question.kind=difference", "question.of=agreement"
    finding = describe_finding(run_study(planned(STUDY, *settings), tmp_path, engine=Here()).facts)
    assert "no clear difference from 4 hospitals" in finding


def test_the_main_figure_of_a_comparison_of_scores_is_its_answer(tmp_path):
    settings = "question={kind: mean, of: test_score}", "sweep={training.steps: [1, 2]}"
    study = planned(STUDY, *settings, "model=logistic", "training.baselines=none", "replications=1")
    (chart,) = list_main_charts(study_page(run_study(study, tmp_path, engine=Here())))
    assert (chart.key, chart.x.title) == ("estimates", "steps")
    assert [line.name for line in chart.lines] == [""]
