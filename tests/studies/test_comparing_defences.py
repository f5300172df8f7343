"""From a table with sites to the files for a paper; and what is refused on the way."""

import csv
import random
from concurrent.futures import ThreadPoolExecutor
from statistics import fmean

import pytest

from tclearn.config.errors import DataMismatchError
from tclearn.formatting.latex import latex_table
from tclearn.formatting.markdown import markdown
from tclearn.formatting.parts import Span, Table
from tclearn.reports.page.parts import collect_charts
from tclearn.reports.study.report import study_page
from tclearn.studies.definition.plan import plan
from tclearn.studies.definition.source import parse
from tclearn.studies.execution.cell import replications
from tclearn.studies.running import run_study
from tests.support.places import ROOT
from tests.support.program import called
from tests.support.studies import Here
from tests.support.study_files import load

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: mine
rounds: 2
hospitals: by-site
data: {source: patients.csv, label: outcome, patient: each-row, site: site}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1, baselines: none}
signature: Ed25519
"""
STUDY = """
study: defences
fidelity: learning
base: mine.yaml
sweep:
  defence:
    median: {combination.rules: [median]}
    =mean: {combination: none}
  attack:
    flip: {faults: [{kind: poison, hospital: last, attack: sign-flip}]}
    none: {faults: []}
question: {kind: mean, of: test_score}
replications: 2
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("defences")
    rng = random.Random(1)
    lines = ["site,age,crp,days,outcome"]
    for row in range(240):
        age, crp, days = rng.randint(30, 90), rng.randint(1, 120), rng.randint(1, 900)
        outcome = int(age + crp + rng.gauss(0, 30) > 120)
        lines.append(f"{'abcd'[row % 4]},{age},{crp},{days},{outcome}")
    (folder / "patients.csv").write_text("\n".join(lines))
    (folder / "mine.yaml").write_text(SCENARIO)
    return folder


class Deferring(Here):
    """Delivers an error in the future of its batch, as workers do."""

    def submit(self, function, task, first, count):
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(replications, task, first, count)


def study(folder, out, *overrides):
    planned = plan(parse(STUDY, "x.yaml", folder, overrides))
    return run_study(planned, folder / out, engine=Deferring())


@pytest.fixture(scope="module")
def results(folder):
    return study(folder, "whole")


def test_a_cell_that_cannot_run_is_refused_before_any_other_runs(folder):
    with pytest.raises(DataMismatchError, match=r"(?i)krum") as refusal:
        study(folder, "refused", "sweep.defence.krum={combination.rules: [krum]}")
    assert "defence=krum" in refusal.value.__notes__[0]
    assert not (folder / "refused").exists()


def test_the_csv_has_each_replication_with_its_auroc_and_its_sites(results):
    with (results.path / "results.csv").open() as file:
        rows = list(csv.DictReader(file))
    assert [row["defence"] for row in rows] == ["median"] * 4 + ["'=mean"] * 4
    means = [fmean(int(row["test_score"]) for row in rows[at : at + 2]) for at in (0, 2, 4, 6)]
    assert means == [cell.estimate.value for cell in results.facts.cells]
    for row in rows:
        by_site = [int(row[f"test_score.{site}"]) for site in "abcd"]
        assert min(by_site) <= int(row["test_score"]) <= max(by_site)
        assert min(by_site) < max(by_site)
        assert 0 < int(row["test_auroc"]) <= 10**6
        assert "test_auroc.a" in row


def test_the_page_and_the_files_have_the_table_of_the_terminal(results):
    printed = next(part for part in results.parts() if isinstance(part, Table))
    assert printed.columns == ["defence", "no attack", "flip"]
    assert study_page(results).picture.rows == printed.rows
    cells = ["median", *(each.text for each in printed.rows[0][1:])]
    assert f"| {' | '.join(cells)} |" in (results.path / "table.md").read_text("utf-8")
    latex = " & ".join(cells).replace("±", r"$\pm$")
    assert latex in (results.path / "table.tex").read_text("utf-8")


def test_learning_curves_lead_from_the_first_score_to_the_final_one(results):
    charts = collect_charts(study_page(results))
    assert [chart.key for chart in charts] == ["estimates", "learning-01-flip", "learning-02-none"]
    assert charts[2].title == "Learning curves: attack 'none'"
    line, measures = charts[1].lines[0], results.facts.cells[0].measures
    assert line.x == (0, 1, 2)
    assert line.y[0] == measures["first_score"]["mean"] / 1e6
    assert (line.low[-1], line.y[-1]) == tuple(
        measures["final_score"][key] / 1e6 for key in ("low", "mean")
    )


def test_a_task_without_classes_has_neither_auroc_nor_recall(folder):
    (folder / "days.yaml").write_text(
        SCENARIO.replace("label: outcome", "targets: [days]") + "task: regression"
    )
    found = study(folder, "days", "base=" + str(folder / "days.yaml"), "sweep={}")
    (cell,) = found.facts.cells
    assert cell.estimate.value is not None
    assert cell.measures["test_auroc"]["mean"] is cell.measures["test_recall"]["mean"] is None


def test_labels_stay_text_in_latex():
    table = Table(["a_b", "50 %"], [["[x] \\input{y} & $", Span("1 ± 2", number=True)]])
    lines = latex_table(table).splitlines()
    assert r"\begin{tabular}{lr}" in lines
    assert r"{[}x] \textbackslash{}input\{y\} \& \$ & 1 $\pm$ 2 \\" in lines


def test_symbols_in_labels_compile_in_latex_and_stay_text_in_markdown():
    table = Table(["a", "b"], [["ε ≤ 1, Δω", "$x$ ~y~"]])
    assert r"$\varepsilon$ $\leq$ 1, $\Delta$$\omega$ &" in latex_table(table)
    assert markdown(table).endswith(r"| \$x\$ \~y\~ |")


def test_the_csv_keeps_an_axis_that_is_named_like_a_measure(folder):
    found = study(folder, "named", "sweep={epsilon: {short: {rounds: 1}}}", "replications=1")
    with (found.path / "results.csv").open() as file:
        (row,) = csv.DictReader(file)
    assert (row["axis.epsilon"], row["epsilon"]) == ("short", "")


def test_the_guide_shows_the_study_that_the_examples_have():
    example = (ROOT / "examples/defences.yaml").read_text("utf-8")
    guide = (ROOT / "docs/studies.md").read_text("utf-8")
    assert example[example.index("study: ") :] in guide


def test_the_example_fits_the_starter_beside_it():
    assert len(plan(load(ROOT / "examples/defences.yaml")).families) == 12


def test_the_export_of_an_older_run_names_the_newer_one(folder, monkeypatch):
    monkeypatch.chdir(folder)
    for _ in range(2):
        assert called("run", "mine.yaml", "--set", "rounds=1", "--quiet")[0] == 0
    status, _, said = called("export-model", "runs/mine")
    assert status == 0
    assert "the newest of its name is runs/mine-2" in said
