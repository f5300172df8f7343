"""Pages with long names, tampered ledgers and sites, on a phone and on a desktop."""

import json
import shutil
import subprocess
import sys

import pytest

from tclearn import load_run, load_study
from tclearn.reports.page.document import render
from tclearn.reports.run.report import run_page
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
SITES = """site,age,outcome
""" + "".join(
    f"{site},{row},{row % 2}\n" for row in range(60) for site in ("北京", "St. Mary", "Åre", "Lyon")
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
    [("block", "hospital-1", 1), ("model", "block 1", 1), ("counts", "result files", 0)],
)
def test_a_tampered_run_opens_with_the_audit(browser, tampered, what, named, crosses, width):
    with show(browser, tampered / f"{what}.html", width) as found:
        header = found.page.locator("header")
        first_answer = header.locator(".answers dd").first
        assert named in header.inner_text()
        assert first_answer.bounding_box()["y"] < 500
        assert header.locator("#table-copies .role-rejected").count() == crosses
        assert "777 accepted" not in header.inner_text()
        green = found.page.locator(":is(.answers, #table-invariants) .role-accepted")
        assert green.count() == 0
        if what == "model":
            assert found.page.locator("#explorer li").nth(1).locator(".role-accepted").count() == 0
        assert found.troubles == []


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
