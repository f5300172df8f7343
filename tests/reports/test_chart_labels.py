"""No label of a chart overlaps another or is clipped, in the kinds of report that the manual shows.

With the variable PAGE_PICTURES, a picture of each whole report is written to that folder.
"""

import os
import shutil
from pathlib import Path

import pytest

from tests.support import damage
from tests.support.browser import chromium, opened
from tests.support.legibility import find_label_defects
from tests.support.places import ROOT
from tests.support.program import tclearn
from tests.support.recorded import recorded
from tests.support.reporting import make_study
from tests.support.shown import read_published

pytestmark = pytest.mark.slow

WIDTHS = (1200, 360)
FORK = """
scenario: fork
hospitals: 7
rounds: 2
data: breast-cancer
model: logistic
faults: [{kind: split, hospital: [5, 6, 7]}]
expect: {agreement: violated}
"""
STUDIES = ("two-thirds", "failure-curves", "real-votes", "rules-against-attacks", "round-latency")
"""Published studies that together have each kind of chart."""
THRESHOLDS = ("coalition", "seven")
"""The stored results of the manual's examples."""

SHOW_ALL = """() => {
    for (const each of document.querySelectorAll("details")) each.open = true;
    for (const each of document.querySelectorAll("[data-choice]")) each.hidden = false;
}"""


@pytest.fixture(scope="module")
def browser():
    with chromium() as found:
        yield found


@pytest.fixture(scope="module")
def fork(tmp_path_factory):
    return recorded(tmp_path_factory.mktemp("fork"), text=FORK)


@pytest.fixture
def check_labels(browser, tmp_path, request):
    """Gives a function that checks the report of a command, which ends with its output option."""

    def check(*command):
        (tmp_path / "page.html").unlink(missing_ok=True)
        done = tclearn(*command, "page.html", cwd=tmp_path)
        assert (tmp_path / "page.html").exists(), done.stderr
        defects = []
        with opened(browser, tmp_path / "page.html") as found:
            found.page.evaluate(SHOW_ALL)
            for width in WIDTHS:
                found.page.set_viewport_size({"width": width, "height": 900})
                if folder := os.environ.get("PAGE_PICTURES"):
                    picture = Path(folder) / f"{request.node.name}-{width}.png"
                    found.page.screenshot(path=picture, full_page=True)
                defects += [f"at {width} px, {defect}" for defect in find_label_defects(found.page)]
        assert not defects, "\n".join(defects)

    return check


@pytest.mark.parametrize("name", ["quickstart", "tour"])
def test_the_labels_of_a_run_are_legible(check_labels, library_run, name):
    check_labels("report", library_run(name).path, "--out")


def test_the_labels_of_a_fork_are_legible(check_labels, fork):
    check_labels("report", fork, "--out")


def test_the_labels_of_an_audit_are_legible(check_labels, fork, library_run, tmp_path):
    check_labels("audit", fork, "--report")
    forged = shutil.copytree(library_run("two-thirds-twin").path, tmp_path / "forged")
    damage.forge_verdict(forged / "ledger" / "hospital-1")
    check_labels("audit", forged, "--report")


@pytest.mark.parametrize("name", STUDIES)
def test_the_labels_of_a_study_are_legible(check_labels, tmp_path, name):
    results = read_published(name).model_dump(mode="json", by_alias=True)
    check_labels("report", make_study(tmp_path, results), "--out")


@pytest.mark.parametrize("name", THRESHOLDS)
def test_the_labels_of_a_threshold_are_legible(check_labels, tmp_path, name):
    folder = tmp_path / "threshold"
    folder.mkdir()
    shutil.copy(ROOT / "tests" / "cases" / "thresholds" / f"{name}.json", folder / "threshold.json")
    check_labels("report", folder, "--out")
