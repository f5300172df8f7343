"""In a browser, pages show what caused a result: slow hospitals, missing ledgers, and scores."""

import re
import shutil

import pytest
from playwright.sync_api import expect

import tclearn
from tclearn.formatting.markup import tag
from tclearn.reports.page.document import render
from tclearn.reports.page.site_labels import isolate_directions
from tclearn.reports.study.report import study_page
from tests.support.browser import chromium, opened
from tests.support.program import called
from tests.support.recorded import recorded
from tests.support.reporting import make_study, mean_results

pytestmark = pytest.mark.slow

SPEEDS = """
study: speeds
fidelity: full
scenario:
  hospitals: 4
  rounds: 2
  model: logistic
  signature: Ed25519
  training: {scheme: fedavg, steps: 3, learning_rate: 0.02, baselines: none}
sweep:
  method:
    mean: {selection: none}
    median: {selection: none, combination.rules: [median]}
  speed:
    equal: {faults: []}
    slow: {faults: [{kind: slow, hospital: 4, factor: 1000}]}
question: {kind: mean, of: METRIC}
replications: 2
"""
LEFT_OF = """(element, word) => {
    const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
    while (!walker.nextNode().data.includes(word));
    const range = new Range(), start = walker.currentNode.data.indexOf(word);
    range.setStart(walker.currentNode, start);
    range.setEnd(walker.currentNode, start + word.length);
    return range.getBoundingClientRect().left;
}"""
"""The horizontal position at which a word of an element is drawn."""


@pytest.fixture(scope="module")
def browser():
    with chromium() as found:
        yield found


def write_page(page, folder):
    (folder / "page.html").write_text(render(page), "utf-8")
    return folder / "page.html"


@pytest.mark.parametrize("metric", ["test_score", "[simulated_us, rejected]"])
def test_a_study_of_speeds_shows_the_slowdown_and_no_attack(browser, tmp_path, metric):
    (tmp_path / "speeds.yaml").write_text(SPEEDS.replace("METRIC", metric), "utf-8")
    study = tclearn.study(tmp_path / "speeds.yaml", tmp_path / "out", workers=1)
    ends_s = [cell.curve["seconds"][-1] for cell in study.facts.cells]
    assert max(ends_s) > 2 * min(ends_s)

    with opened(browser, write_page(study_page(study), tmp_path)) as found:
        header = found.page.locator("header")
        expect(header).not_to_contain_text("attack")
        expect(header).not_to_contain_text("_us, in ms")
        if metric == "test_score":
            expect(header).to_contain_text(re.compile(r"s with 'equal' and [\d.]+ s with 'slow'"))
        charts = found.page.locator("figure", has_text="Score against simulated time").all()
        axes = [chart.locator(".role-axis", has_text="simulated time") for chart in charts]
        equal, slow = (axis.locator(".role-axis-label text").all_text_contents() for axis in axes)
        assert equal == slow
        assert float(equal[0]) == 0
        assert float(equal[-1]) > max(ends_s) / 2
        assert not found.troubles


def test_a_comparison_opens_with_a_warning_about_a_run_without_a_ledger(browser, tmp_path):
    run = recorded(tmp_path, "rounds=1", "faults=[]", "training.baselines=none")
    bare = shutil.copytree(run, tmp_path / "bare")
    shutil.rmtree(bare / "ledger")
    status, text, _ = called("compare", run, bare, "--html", tmp_path / "page.html")
    assert (status, text.count("is not audited")) == (0, 1)
    assert text.startswith("bare is not audited")
    with opened(browser, tmp_path / "page.html", {"width": 375, "height": 700}) as found:
        warning = found.page.locator(".verdict.unsure", has_text="bare is not audited")
        expect(warning).to_be_in_viewport()


def test_a_number_stays_behind_a_label_that_is_written_from_right_to_left(browser, tmp_path):
    results = mean_results([("السرعة", ["بطيء", "سريع"])])
    for cell, time_us in zip(results["cells"], (6e6, 2e6), strict=True):
        cell["estimate"] |= {"of": "simulated_us", "value": time_us, "low": None, "high": None}
    results["question"]["of"] = "simulated_us"
    page = study_page(tclearn.load_study(make_study(tmp_path, results)))
    axis, label, number = re.search(r"(السرعة) '(\w+)': ([\d.,]+)", page.story).groups()
    with opened(browser, write_page(page, tmp_path), {"width": 1900, "height": 900}) as found:
        story = found.page.locator(".story")
        story.evaluate("element => element.style.whiteSpace = 'nowrap'")
        places = [story.evaluate(LEFT_OF, word) for word in (axis, label, number)]
    assert places == sorted(places)


@pytest.mark.parametrize(
    ("name", "text", "isolated"),
    [
        ("p", "with 'מרכז רפואי 2': 3 ms", ["מרכז רפואי 2"]),
        ("p", "in מרכז 1,808 ms <b>", ["מרכז"]),
        ("p", "שלום, עולם & עוד.", []),
        ("code", "tclearn report מרכז", []),
    ],
)
def test_only_labels_inside_english_prose_are_isolated(name, text, isolated):
    markup = isolate_directions(tag(name, text))
    assert re.findall("<bdi>(.*?)</bdi>", markup) == isolated
    assert re.sub("</?bdi>", "", markup) == tag(name, text)
