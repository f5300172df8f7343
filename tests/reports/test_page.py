"""Pages in a real browser: one of each kind, opened once."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tclearn import load_run, load_study
from tclearn.analysis.quorums.inputs import scenario_trust
from tclearn.analysis.quorums.report import analyse
from tclearn.config.rng import stream
from tclearn.consensus.quorums.analysis import never
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.loading.scenario import parse
from tclearn.reports.page.document import render
from tclearn.reports.quorum_graph import render_quorum_page
from tclearn.reports.run.report import run_page
from tclearn.reports.study.report import study_page
from tclearn.simulation.adversaries.splitting import find_splitting_by
from tests.support.browser import Opened, chromium, opened
from tests.support.program import called
from tests.support.reporting import HOSTILE, make_run, make_study, poison_words, quantile_results

pytestmark = pytest.mark.slow

PHONE = {"width": 360, "height": 740}
TOO_WIDE = """() => document.documentElement.scrollWidth <= innerWidth ? []
    : [...document.body.querySelectorAll("*")]
        .filter((each) => each.getBoundingClientRect().right > innerWidth)
        .map((each) => each.outerHTML.slice(0, 120))"""
"""The elements that make a page scroll sideways."""
CONTROLS = "button, select, input, a[href], summary, [onclick], [tabindex]"


CLICK_OR_NAME = """([selector, index]) => {
    const control = document.querySelectorAll(selector)[index];
    const {width, height} = control.getBoundingClientRect();
    if (!width || !height || !control.checkVisibility({visibilityProperty: true})) return null;
    if (["select-one", "search", "range"].includes(control.type)) return control.type;
    control.click();
    return null;
}"""
"""Clicks a visible control, or gives its type if it needs other input."""
GRAPHS = {
    "flat": "scenario: x\nhospitals: 7\n",
    "organisations": """
scenario: x
hospitals: 12
tags:
  organisation:
    a: [hospital-1, hospital-2, hospital-3]
    b: [hospital-4, hospital-5, hospital-6]
    c: [hospital-7, hospital-8, hospital-9]
    d: [hospital-10, hospital-11, hospital-12]
protocol:
  rule: quorum-sets
  quorum_sets:
    default:
      threshold: 3
      inner_sets:
        - {threshold: 2, validators: [organisation=a]}
        - {threshold: 2, validators: [organisation=b]}
        - {threshold: 2, validators: [organisation=c]}
        - {threshold: 2, validators: [organisation=d]}
""",
    "different": """
scenario: x
hospitals: [a, b, c, d, e, f]
protocol:
  rule: quorum-sets
  quorum_sets:
    default: {threshold: 4, validators: [a, b, c, d, e, f]}
    a: {threshold: 2, validators: [a, b, c]}
    b: {threshold: 3, validators: [a, b, e, f]}
""",
}
"""Coalitions whose trust graph is played with."""

SHARES = (0.6, 0.15, 0.25)
"""How many of their hospitals work, fail and lie."""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as found:
        yield found


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return make_run(tmp_path_factory.mktemp("reported"))


@pytest.fixture(scope="module")
def page(browser: Browser, run: Path) -> Iterator[Opened]:
    """The page of a sound run."""
    file = run.parent / "report.html"
    file.write_text(render(run_page(load_run(run))), "utf-8")
    assert file.stat().st_size < 1_500_000
    with opened(browser, file) as found:
        yield found
        assert found.troubles == []


def use_every_control(found: Opened) -> int:
    """Use every element that reacts to a person; their number."""
    controls = found.page.locator(CONTROLS).all()
    for index, control in enumerate(controls):
        match found.page.evaluate(CLICK_OR_NAME, [CONTROLS, index]):
            case "select-one":
                for option in range(control.locator("option").count()):
                    control.select_option(index=option)
            case "search":
                control.fill("nothing like this")
                control.fill("")
            case "range":
                control.fill("1")
    return len(controls)


def test_no_control_of_any_page_sends_a_request(
    browser: Browser, page: Opened, run: Path, tmp_path: Path
) -> None:
    """The pages are full of hostile words, which stay words."""
    hostile = tmp_path / "hostile"
    shutil.copytree(run, hostile)
    poison_words(hostile)
    study = make_study(tmp_path, quantile_results(HOSTILE))
    pages = {
        "run": render(run_page(load_run(hostile))),
        "study": render(study_page(load_study(study))),
    }
    assert called("quorums", "quickstart", "--html", tmp_path / "quorums.html")[0] == 0
    pages["quorums"] = (tmp_path / "quorums.html").read_text("utf-8")
    assert use_every_control(page) > 20
    assert page.troubles == []
    for name, text in pages.items():
        file = tmp_path / f"{name}.html"
        file.write_text(text, "utf-8")
        with opened(browser, file, viewport=PHONE, color_scheme="dark") as found:
            assert use_every_control(found) > 0
            assert found.page.evaluate("window.hacked") is None
            assert found.page.locator("img").count() == 0
            assert name == "quorums" or HOSTILE in found.page.inner_text("body")
            found.page.evaluate("dispatchEvent(new Event('beforeprint'))")  # opens every section
            assert found.page.evaluate(TOO_WIDE) == []
            assert found.troubles == []


def test_the_first_screen_tells_the_story_the_verdict_and_the_convicted(page: Opened) -> None:
    header = page.page.locator("header")
    event = "hospital-3 poisoned round 3; the update was rejected"
    assert event in header.locator(".answers").inner_text()
    assert header.inner_text().lower().count("not audited") == 1
    assert (
        header.locator(".verdict strong").inner_text()
        == "Audit: VALID · Simulation: 7 of 7 invariants held"
    )
    assert {"ledger*", "attack*", "model*"} <= {*header.locator(".answers dt").all_inner_texts()}
    assert "3 accepted, 1 rejected" in header.locator(".answers dd").first.inner_text()
    assert header.locator(".votes th:has(small) span").all_inner_texts() == ["hospital-3"]
    assert page.page.locator("nav ul").evaluate("(list) => list.scrollWidth <= list.clientWidth")
    assert header.locator(".link span").all_inner_texts() == list("◆✓✓✕✓■")
    assert header.locator(".side, mark, .open").count() == 0
    assert "nobody" in page.page.locator("#table-facts tr", has_text="convicted").inner_text()
    votes = header.locator(".votes").bounding_box()
    assert votes["y"] + votes["height"] < 720
    assert header.bounding_box()["height"] - votes["height"] < 720


def test_a_page_shades_its_partition_and_folds_what_is_secondary(browser, tmp_path):
    (tmp_path / "split.yaml").write_text(
        "scenario: split\nhospitals: 4\nrounds: 3\nmodel: logistic\nsignature: Ed25519\n"
        "faults: [{kind: partition, groups: [[1, 2], [3, 4]], start: 500 ms, heal: 2 s}]\n"
    )
    called("run", tmp_path / "split.yaml", "--out", tmp_path / "run")
    file = tmp_path / "report.html"
    file.write_text(render(run_page(load_run(tmp_path / "run"))), "utf-8")
    with opened(browser, file) as found:
        shade = found.page.locator(".outage").bounding_box()
        delayed = found.page.locator("header .link").nth(2).bounding_box()
        assert (shade["x"], shade["width"]) == (delayed["x"], delayed["width"])
        assert found.page.locator("#learning .stated").count() == 1
        table = found.page.locator("#table-invariants")
        assert not table.is_visible()
        found.page.locator("nav a", has_text="Invariants").click()
        assert table.is_visible()


@pytest.mark.parametrize("slots", [(), (2,)])
def test_only_the_results_and_the_requested_messages_are_unfolded(run, slots):
    sections = run_page(load_run(run), slots).sections
    unfolded = [section.key for section in sections if not section.is_folded]
    assert unfolded == ["results", *["messages"] * len(slots)]


def test_a_chart_is_recoloured_on_dark_ground_and_describes_its_points(page: Opened) -> None:
    page.page.locator("nav a", has_text="Learning").click()
    point = page.page.locator("[data-chart=accuracy] .large path[role=graphics-symbol]").first
    light = point.evaluate("(each) => getComputedStyle(each).fill")
    page.page.emulate_media(color_scheme="dark")
    assert point.evaluate("(each) => getComputedStyle(each).fill") != light
    page.page.emulate_media(color_scheme="light")
    point.scroll_into_view_if_needed()
    point.hover()
    assert "proposed by hospital-1" in page.page.locator(".hint").inner_text()


@pytest.mark.usefixtures("page")
def test_the_policy_of_a_page_stops_scripts_and_requests(
    browser: Browser, run: Path, tmp_path: Path
) -> None:
    text = (run.parent / "report.html").read_text("utf-8")
    added = tmp_path / "added.html"
    words = "<script>window.hacked=1</script><img src=x onerror='window.hacked=1'></main>"
    added.write_text(text.replace("</main>", words, 1), "utf-8")
    with opened(browser, added) as found:
        assert found.page.evaluate("window.hacked") is None
        said = found.page.evaluate("fetch('data:,text').then(() => 1, () => 'refused')")
        assert said == "refused"
        refused = [each for each in found.troubles if "Content Security Policy" in each]
        assert len(refused) >= 3


@pytest.mark.parametrize("name", ["flat", "organisations", "different"])
def test_a_trust_graph_says_of_any_failures_and_lies_what_python_says(
    browser: Browser, name: str, tmp_path: Path
) -> None:
    graph = scenario_trust(parse(GRAPHS[name], "x.yaml"))
    file = tmp_path / "trust.html"
    file.write_text(render_quorum_page(analyse(graph, lambda: never)), "utf-8")
    nodes = [each.node for each in graph.members]
    sets = {node: found for node, found in graph.quorum_sets.items() if found is not None}
    rng = stream(1, name)
    cases = [[int(each) for each in rng.choice(3, len(nodes), p=SHARES)] for _ in range(60)]
    with opened(browser, file) as found:
        play = "cases => cases.map(each => tclearn.trust.judge(tclearn.data('trust-data'), each))"
        answers = found.page.evaluate(play, cases)
        for deeds, answer in zip(cases, answers, strict=True):
            honest, failed, liars = (
                frozenset(n for n, deed in zip(nodes, deeds, strict=True) if deed == wanted)
                for wanted in range(3)
            )
            halted = {node for node, out in zip(nodes, answer["halted"], strict=True) if out}
            assert halted == honest - greatest_quorum(honest, sets), deeds
            left = {node: sets[node] for node in nodes if node not in failed}
            split = find_splitting_by(liars, left, deletion=True) is not None
            assert (answer["sides"] is not None) == split, deeds
        button = found.page.locator(".trust-stage button").first
        button.click()
        assert button.get_attribute("data-deed") == "fails"
        button.click()
        assert button.get_attribute("data-deed") == "lies"
        assert found.troubles == []


def test_the_quorum_page_says_when_liars_fork_and_when_they_halt(browser, tmp_path):
    file = tmp_path / "quorums.html"
    (tmp_path / "four.yaml").write_text("{scenario: four, hospitals: 4}", "utf-8")
    called("quorums", tmp_path / "four.yaml", "--html", file)
    with opened(browser, file) as window:
        buttons = window.page.locator(".trust-stage button")
        for liar in (2, 2, 3, 3):  # the first click lets it fail
            buttons.nth(liar).click()
        assert window.page.inner_text("#trust-view .story") == (
            "The ledger can fork if the attackers vote on both sides: hospital-1 would decide one "
            "value, hospital-2 another. If the attackers stay silent, no node can decide."
        )
        assert buttons.all_inner_texts()[:2] == ["hospital-1 (side 1)", "hospital-2 (side 2)"]
