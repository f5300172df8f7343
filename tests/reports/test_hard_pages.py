"""Pages with long names, tampered ledgers and sites, on a phone and on a desktop."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tclearn import load_run, load_study
from tclearn.reports.charts.chart import ChartAxis, LineChart
from tclearn.reports.page.document import render
from tclearn.reports.run.report import run_page
from tclearn.reports.study.axes import draw_selectable
from tclearn.reports.study.report import study_page
from tests.support.browser import chromium, opened
from tests.support.places import ROOT
from tests.support.program import called
from tests.support.recorded import recorded
from tests.support.reporting import make_study, mean_results

pytestmark = pytest.mark.slow

widths = pytest.mark.parametrize("width", [375, 1280])
HIDDEN_NUMBERS = """table => [...table.querySelectorAll("td.number")].filter(cell =>
    cell.getBoundingClientRect().right > table.parentElement.getBoundingClientRect().right + 1
).length"""
BROKEN_WORDS = """() => [...document.querySelectorAll("th")].flatMap(cell =>
    [...cell.textContent.matchAll(/[a-z]+/g)].filter(word => {
        const range = new Range();
        range.setStart(cell.firstChild, word.index);
        range.setEnd(cell.firstChild, word.index + word[0].length);
        return range.getClientRects().length > 1;
    }).map(word => word[0]))"""
SETTLED = "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
FOREIGN = """
study: foreign
fidelity: learning
scenario: {hospitals: 4, rounds: 2, model: logistic, training: {scheme: fedavg, baselines: none}}
sweep:
  speed: {медленно: {training.learning_rate: 0.01}, быстро: {training.learning_rate: 0.1}}
  length: {短い: {training.epochs: 1}, 長い: {training.epochs: 2}}
measure: size.py
question: {kind: mean, of: [size, test_score]}
replications: 2
"""
SITES = """site,age,outcome
""" + "".join(
    f"{site},{row}.{number},{row % 2}\n"
    for row in range(60)
    for number, site in enumerate(("北京", "St. Mary", "Åre", "Lyon"))
)


@pytest.fixture(scope="module")
def browser():
    with chromium() as found:
        yield found


def show(browser, file, width):
    return opened(browser, file, {"width": width, "height": 900})


@pytest.fixture(scope="module")
def study(tmp_path_factory):
    folder = tmp_path_factory.mktemp("long")
    defences = [f"{rule} after clipping at the median norm" for rule in ("Krum", "trimmed mean")]
    attacks = [f"sign flip by two of the {size} largest hospitals" for size in (3, 4, 5, 6)]
    results = mean_results([("defence", defences), ("attack", attacks)])
    page = study_page(load_study(make_study(folder, results)))
    (folder / "study.html").write_text(render(page), "utf-8")
    return folder / "study.html"


@widths
def test_long_names_push_no_result_of_a_study_out_of_view(browser, study, width):
    with show(browser, study, width) as found:
        table = found.page.locator("table[id^=table-mean]").first
        assert table.locator("td.number").count() == 8
        assert table.evaluate(HIDDEN_NUMBERS) == 0
        assert found.page.evaluate("document.documentElement.scrollWidth") == width


def test_a_desktop_shows_twelve_cells_at_once_and_breaks_no_word(browser, tmp_path):
    long = [f"{word} after clipping at the median norm of all updates" for word in ("Krum", "mean")]
    axes = [("training.learning_rate", [0.01, 0.1, 1]), ("defence", long), ("attack", long)]
    page = study_page(load_study(make_study(tmp_path, mean_results(axes))))
    (tmp_path / "study.html").write_text(render(page), "utf-8")
    with show(browser, tmp_path / "study.html", 1280) as found:
        frame = found.page.locator(".wide:has(#table-cells)")
        assert frame.evaluate("frame => frame.scrollHeight - frame.clientHeight") == 0
        assert found.page.evaluate(BROKEN_WORDS) == []


@pytest.fixture(scope="module")
def tampered(tmp_path_factory):
    """The reports of a run with an altered block, with an altered model, and with edited counts."""
    folder = tmp_path_factory.mktemp("tampered")
    run = recorded(folder)
    for what in ("block", "model"):
        subprocess.run(
            [sys.executable, ROOT / "examples/tamper.py", what, run, folder / what], check=True
        )
    file = shutil.copytree(run, folder / "counts") / "run.json"
    file.write_text(json.dumps(json.loads(file.read_text()) | {"accepted": 777}))
    for what in ("block", "model", "counts"):
        (folder / f"{what}.html").write_text(render(run_page(load_run(folder / what))), "utf-8")
    return folder


@widths
@pytest.mark.parametrize(
    ("what", "named", "crosses"),
    [("block", "hospital-1", 1), ("model", "blobs/sha256/", 1), ("counts", "run.json", 1)],
)
def test_a_tampered_run_opens_with_the_audit(browser, tampered, what, named, crosses, width):
    with show(browser, tampered / f"{what}.html", width) as found:
        header = found.page.locator("header")
        first_answer = header.locator(".answers dd").first
        assert named in first_answer.inner_text()
        assert first_answer.bounding_box()["y"] < 500
        assert header.locator("#table-copies .role-rejected").count() == crosses
        assert "777 accepted" not in header.inner_text()
        green = found.page.locator(":is(.answers, #table-invariants) .role-accepted")
        assert green.count() == 0
        if what == "model":
            assert found.page.locator("#explorer li").nth(1).locator(".role-accepted").count() == 0
        assert found.troubles == []


@widths
def test_a_comparison_opens_with_the_audit_of_an_altered_run(browser, tampered, width, tmp_path):
    sound = shutil.copytree(tampered / "run", tmp_path / "исходный")
    altered = shutil.copytree(tampered / "counts", tmp_path / "改変")
    _, printed, _ = called("compare", sound, altered, "--html", tmp_path / "both.html")
    assert printed.startswith("The audit of 改変 is INVALID")
    with show(browser, tmp_path / "both.html", width) as found:
        verdict = found.page.locator("header .verdict.bad")
        assert re.findall("INVALID|改変|исходный", verdict.inner_text())[:2] == ["INVALID", "改変"]
        assert "исходный" not in verdict.inner_text()
        assert verdict.bounding_box()["y"] < found.page.locator("#table-design").bounding_box()["y"]
    if width == 375:
        assert "INVALID" not in called("compare", sound, tampered / "run")[1]


def test_the_arrow_keys_keep_the_focused_block_in_view_on_a_phone(browser, tampered):
    with opened(browser, tampered / "counts.html", {"width": 375, "height": 667}) as found:
        found.page.evaluate("dispatchEvent(new Event('beforeprint'))")
        links = found.page.locator("#explorer li a")
        links.first.focus()
        # A navigation scrolls smoothly to the block's text, but this browser has that turned off.
        found.page.evaluate("addEventListener('hashchange', () => console.error('navigated'))")
        for number in range(1, links.count()):
            found.page.keyboard.press("ArrowDown")
            found.page.evaluate(SETTLED)
            expect(links.nth(number)).to_be_focused()
            assert 0 <= links.nth(number).bounding_box()["y"] < 667
            assert found.page.url.endswith(links.nth(number).get_attribute("href"))
        assert found.troubles == []


@pytest.fixture(scope="module")
def foreign(tmp_path_factory):
    """A study with Cyrillic and Japanese labels, whose first metric is a custom one."""
    folder = tmp_path_factory.mktemp("foreign")
    (folder / "size.py").write_text("def measure(round):\n    return {'size': round.number}\n")
    (folder / "study.yaml").write_text(FOREIGN, "utf-8")
    words = "--allow-code", "--workers", "1", "--out", folder / "out"
    status, _, said = called("study", folder / "study.yaml", *words)
    assert status == 0, said
    words = "--out", folder / "study.html", "--figures", folder / "figures", "--json"
    return folder, json.loads(called("report", folder / "out", *words)[1])["figures"]


def test_each_exported_figure_has_a_file_that_is_named_after_its_setting(foreign):
    folder, listed = foreign
    written = sorted(map(str, (folder / "figures").glob("*.svg")))
    assert sorted(listed) == written
    curves = [Path(name).stem for name in written if "learning-" in Path(name).stem]
    assert len(curves) == 2
    assert all(re.search("медленно|быстро|短い|長い", name) for name in curves)


def test_labels_without_letters_or_with_many_get_distinct_short_keys():
    labels = ["±", "≥", "Ж", "ж", "長" * 200, "長" * 201]
    chart = LineChart(key="", title="", about="", x=ChartAxis(""), y=ChartAxis(""), lines=())
    (choice,) = draw_selectable("mean", [("axis", labels)], (), lambda _: chart)
    keys = {chart.key for _, chart in choice.charts}
    assert (len(keys), max(len(key.encode()) for key in keys) < 100) == (len(labels), True)


@widths
def test_a_study_keeps_its_learning_curves_if_a_custom_metric_comes_first(browser, foreign, width):
    with show(browser, foreign[0] / "study.html", width) as found:
        curves = found.page.locator("#learning-curves")
        assert curves.locator("figure").count() == 2
        assert all(label in curves.text_content() for label in ("быстро", "長い"))
        assert found.page.evaluate("document.documentElement.scrollWidth") == width
        assert found.troubles == []


def test_a_filter_without_a_match_says_so(browser, foreign):
    with show(browser, foreign[0] / "study.html", 1280) as found:
        notice = "table => getComputedStyle(table.parentElement, '::after').content"
        for words, row_count in ("長い", 2), ("なし", 0):
            found.page.locator("input[data-filters=table-cells]").fill(words)
            assert found.page.locator("#table-cells tbody tr:visible").count() == row_count
            assert ("No row" in found.page.locator("#table-cells").evaluate(notice)) == (
                not row_count
            )


@pytest.fixture(scope="module")
def threshold(tmp_path_factory):
    folder = tmp_path_factory.mktemp("threshold")
    (folder / "table.csv").write_text(SITES, "utf-8")
    data = {"source": "table.csv", "label": "outcome", "site": "site", "patient": "each-row"}
    scenario = {"scenario": "sites", "rounds": 1, "model": "logistic", "signature": "Ed25519"}
    scenario |= {"hospitals": ["site-1", "st-mary", "are", "lyon"]}
    scenario |= {"data": data | {"partition": "by-site"}, "training": {"baselines": "none"}}
    (folder / "sites.yaml").write_text(json.dumps(scenario))
    words = ("--quick", "--seeds", "2", "--workers", "1", "--out", folder / "out")
    status, _, said = called("threshold", folder / "sites.yaml", *words)
    assert status in (0, 3), said
    return folder / "out/threshold.html"


@widths
def test_the_page_of_a_threshold_names_the_sites(browser, threshold, width):
    with show(browser, threshold, width) as found:
        found.page.evaluate("dispatchEvent(new Event('beforeprint'))")  # unfolds all sections
        assert found.page.locator("#table-sites tbody tr").count() == 4
        found.page.evaluate("document.querySelectorAll('code, pre').forEach(code => code.remove())")
        text = found.page.locator("body").inner_text()
        assert "St. Mary" in text
        assert "st-mary" not in text
        assert text.count("site-1") == text.count("(site-1)") > 0
        assert found.page.evaluate("document.documentElement.scrollWidth") == width
