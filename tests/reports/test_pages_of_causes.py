"""In a browser, pages show what caused a result: slow hospitals, missing ledgers, and scores."""

import re
import shutil

import pytest
from playwright.sync_api import expect

import tclearn
from tclearn.formatting.markup import tag
from tclearn.reports.page.document import render
from tclearn.reports.page.site_labels import isolate_directions
from tclearn.reports.run.report import run_page
from tclearn.reports.study.report import study_page
from tclearn.simulation.runs.reading.history import entry_at
from tests.support.browser import chromium, opened
from tests.support.places import ROOT
from tests.support.program import called, one_object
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
question: {QUESTION}
replications: 2
"""
ELECTED = """
scenario: elected
hospitals: 6
rounds: 4
model: logistic
signature: Ed25519
training: {scheme: fedavg, fraction: 67 %, steps: 3, baselines: none}
validation: none
combination:
  {scoring: bflc.py, rules: [bflc.py], arguments: {kept: 2, seats: 2}, declared_faulty: 0}
faults: [{kind: poison, hospital: 2, attack: gaussian, sigma: 0.01, false_scores: true}]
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


@pytest.mark.parametrize(
    "question",
    [
        "kind: mean, of: test_score",
        "kind: mean, of: [simulated_us, rejected]",
        "kind: quantile, of: simulated_us",
    ],
)
def test_a_study_of_speeds_shows_the_slowdown_and_no_attack(browser, tmp_path, question):
    (tmp_path / "speeds.yaml").write_text(SPEEDS.replace("QUESTION", question), "utf-8")
    study = tclearn.study(tmp_path / "speeds.yaml", tmp_path / "out", workers=1)
    ends_s = [cell.curve["seconds"][-1] for cell in study.facts.cells]
    assert max(ends_s) > 2 * min(ends_s)

    with opened(browser, write_page(study_page(study), tmp_path)) as found:
        header = found.page.locator("header")
        expect(header).not_to_contain_text("attack")
        expect(header).not_to_contain_text("_us, in ms")
        if question.endswith("test_score"):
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


@pytest.fixture(scope="module")
def elected(tmp_path_factory):
    folder = tmp_path_factory.mktemp("elected")
    shutil.copy(ROOT / "examples" / "bflc.py", folder)
    (folder / "elected.yaml").write_text(ELECTED, "utf-8")
    run = tclearn.run(folder / "elected.yaml", folder / "run", allow_code=True, workers=1)
    return run, write_page(run_page(run), folder)


def read_candidate(run, height):
    return entry_at(run.reference.directory, height).block.core.body


def list_dropped(run, height):
    updates = run.updates
    return list(updates[(updates["slot"] == height) & (updates["weight"] == 0)]["hospital"])


def test_a_block_shows_its_scores_and_whom_the_rule_dropped(browser, elected):
    run, page = elected
    candidate, dropped = read_candidate(run, 3), sorted(list_dropped(run, 3))
    assert len(dropped) == 2
    shown = called("ledger", "show", run.path, "3")[1]
    assert one_object(called("ledger", "show", run.path, "3", "--json")[1])["dropped"] == dropped
    with opened(browser, page, {"width": 375, "height": 700}, "dark") as found:
        found.page.locator("#ledger summary").click()
        found.page.locator("#explorer li a").nth(3).click()
        block = found.page.locator("#explorer article:visible")
        expect(block).to_contain_text("Block 3")
        assert block.evaluate("element => element.scrollWidth <= element.clientWidth")
        texts = shown, block.inner_text()

    authors = [entry.author for entry in candidate.entries]
    assert len(candidate.sheets) == 2
    for text in texts:
        assert re.search(rf"dropped\s+{', '.join(dropped)} \(", text)
        assert "false" not in text
        for sheet in candidate.sheets:
            line = re.search(f"claimed by {sheet.scorer}, best first: (.*)", text)[1]
            scores = {name: float(score) for name, score in re.findall(r"(\S+) \((.*?)\)", line)}
            assert scores == pytest.approx(dict(zip(authors, sheet.scores, strict=True)), rel=1e-5)
            assert list(scores.values()) == sorted(scores.values(), reverse=True)


def test_a_block_names_nobody_as_dropped_if_its_model_file_was_altered(elected, tmp_path):
    run = tclearn.load_run(shutil.copytree(elected[0].path, tmp_path / "run"))
    digest = read_candidate(run, 2).model.file.hex()
    (file,) = (run.path / "blobs").rglob(f"*{digest[-16:]}")
    content = file.read_bytes()
    file.unlink()
    file.write_bytes(content + b" ")
    assert "dropped" not in one_object(called("ledger", "show", run.path, "2", "--json")[1])
    status, text, _ = called("ledger", "show", run.path, "2")
    assert (status, "dropped" in text, "claimed by" in text) == (0, False, True)
    blocks = re.findall("<article.*?</article>", render(run_page(run)))
    assert ["dropped" in block for block in blocks[1:4]] == [True, False, True]


def test_the_summary_names_the_rounds_with_false_scores(browser, elected):
    run, page = elected
    scorers = {n: [sheet.scorer for sheet in read_candidate(run, n).sheets] for n in range(1, 5)}
    rounds = [str(number) for number, names in scorers.items() if "hospital-2" in names]
    assert 0 < len(rounds) < 4
    with opened(browser, page) as found:
        answers = found.page.locator("header .answers").inner_text()
    (named,) = re.findall(r"; hospital-2 gave false scores in rounds? ([\d, and]+)", answers)
    assert re.findall(r"\d", named) == rounds


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_a_hospital_that_did_not_train_looks_unlike_one_that_was_kept(browser, elected, theme):
    run, page = elected
    trained = {entry.author for entry in read_candidate(run, 2).entries}
    expected = dict.fromkeys(run.scenario.hospitals, "no update") | dict.fromkeys(trained, "")
    expected |= dict.fromkeys(list_dropped(run, 2), "left out*")
    assert len(set(expected.values())) == 3
    with opened(browser, page, {"width": 375, "height": 700}, theme) as found:
        overflow = "marks => marks.map(mark => mark.offsetWidth - mark.parentElement.offsetWidth)"
        assert max(found.page.locator(".votes mark").evaluate_all(overflow)) <= 0
        labels = {
            row.locator("th span").inner_text(): "".join(
                row.locator("td").nth(2).locator("mark").all_inner_texts()
            )
            for row in found.page.locator(".votes tbody tr").all()
        }
        cells = found.page.locator('[data-chart="selection"] .large .mark-rect.role-mark path')
        fills = cells.evaluate_all("cells => cells.map(cell => getComputedStyle(cell).fill)")
        ground = found.page.evaluate("getComputedStyle(document.body).backgroundColor")
    assert labels == expected
    # A gap of the heat map shows the page, so its darkest cell must stand out from that.
    darker, lighter = sorted((min(map(measure_luminance, fills)), measure_luminance(ground)))
    assert (lighter + 0.05) / (darker + 0.05) >= 3


def measure_luminance(colour):
    """The relative luminance of WCAG."""
    red, green, blue = (((int(n) / 255 + 0.055) / 1.055) ** 2.4 for n in re.findall(r"\d+", colour))
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue
