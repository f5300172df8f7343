"""Reports call a hospital by the name of its site, and stored files by its id."""

import json
import re
import shutil
from html import unescape

import numpy as np
import pandas as pd
import pytest

from tclearn import load_run
from tclearn.formatting.markup import tag
from tclearn.reports.drawing import write_figures
from tclearn.reports.page.document import render
from tclearn.reports.page.parts import collect_figures
from tclearn.reports.page.site_labels import SiteLabels
from tclearn.reports.run.report import run_page
from tests.support.browser import chromium, opened
from tests.support.legibility import find_label_defects
from tests.support.program import called
from tests.support.recorded import recorded

pytestmark = pytest.mark.slow

LONG = "University Hospital <b>St. Mary</b> of the Northern District"
LONG_ID = "university-hospital-b-st-mary-b-of-the-northern-district"
SITES = {"site-1": "Больница 4", "site-2": "北京", LONG_ID: LONG, "ghent": "ghent"}
SCENARIO = """
scenario: sites
hospitals: [site-2, ghent, site-1, {long}]
rounds: 2
data: {{source: {table}, label: outcome, patient: each-row, site: clinic, partition: by-site}}
model: logistic
signature: Ed25519
training: {{scheme: fedavg, epochs: 1, baselines: none}}
selection: {{}}
faults: [{{kind: poison, hospital: site-2, attack: sign-flip, factor: 20}}]
"""
CONTRAST = """(cell) => {
    const pen = document.createElement("canvas").getContext("2d");
    const [ink, ground] = ["color", "backgroundColor"].map((property) => {
        pen.fillStyle = getComputedStyle(cell)[property];
        pen.fillRect(0, 0, 1, 1);
        const [red, green, blue] = [...pen.getImageData(0, 0, 1, 1).data]
            .map((value) => ((value / 255 + 0.055) / 1.055) ** 2.4);
        return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05;
    });
    return Math.max(ink / ground, ground / ink);
}"""
"""The contrast ratio of WCAG between the text of a cell and its background."""


@pytest.mark.parametrize(
    ("sites", "text", "labelled"),
    [
        (
            {"site-1": "北京"},
            "site-1, site-10 and site-1-2.",
            "北京 (site-1), site-10 and site-1-2.",
        ),
        ({"site-1": "北京"}, "by site-1. (site-1/twin)", "by 北京 (site-1). (北京 (site-1)/twin)"),
        ({"site-1": "北京"}, "ledger/site-1, site-1/a, site-1.json, to=site-1", None),
        ({"site-1": "北京"}, "北京 (site-1)", None),
        ({"st-mary": "St. Mary", "zurich": "Zürich"}, "st-mary, zurich", "St. Mary, Zürich"),
        ({"hospital-1": "Bonn"}, "hospital-1", "Bonn (hospital-1)"),
        ({"site-1": "東京\u3000病院\r\n2\xa0F"}, "site-1", "東京 病院 2 F (site-1)"),
        ({"site-1": "پیش\u200cگیری\u200f"}, "site-1", "پیش\u200cگیری\u200f (site-1)"),
        ({"site-1": "北京\u202e\0"}, "site-1", "北京\\u202e\\x00 (site-1)"),
        (
            {"zurich": "Zürich", "zurich-nord": "zurich nord"},
            "zurich, zurich-nord, zurich nord",
            "Zürich, zurich nord, zurich nord",
        ),
        ({"site-1": "北京"}, "site-1.twin, a/site-1.twin", "北京 (site-1).twin, a/site-1.twin"),
        ({"are": "Åre"}, "are", "Åre"),
        ({"lyon": "Lyon"}, "lyon", "Lyon"),
        ({"site-101": "101"}, "site-101", None),
        ({"other": "Other", "are": "Åre", "a": "北京"}, "a few other sites are", None),
        ({"hospital-1": "hospital-2", "hospital-2": "Bonn"}, "hospital-1, hospital-2", None),
    ],
)
def test_only_the_ids_of_hospitals_are_labelled(sites, text, labelled):
    assert SiteLabels(sites).label_text(text) == (labelled or text)


def test_a_name_stays_text_and_a_command_keeps_the_id():
    def make(name):
        return tag("p", name, tag("code", "site-1"), title=name, id="site-1")

    assert SiteLabels({"site-1": '<"北&'}).label_markup(make("site-1")) == make('<"北& (site-1)')


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sites")
    rng = np.random.default_rng(1)
    age = rng.normal(size=400)
    outcome = (2 * age + rng.logistic(size=400) > 0).astype(int)
    table = pd.DataFrame({"clinic": [*SITES.values()] * 100, "age": age, "outcome": outcome})
    table.to_csv(folder / "table.csv", index=False)
    source = json.dumps(str(folder / "table.csv"))
    return recorded(folder, text=SCENARIO.format(table=source, long=LONG_ID))


def read_words(markup):
    """The text of a page or a figure, without commands and white space."""
    shown = re.sub(r"<(script|style|code|pre)\b.*?</\1>", "", markup, flags=re.DOTALL)
    return "".join(unescape(re.sub("<[^>]*>", "", shown)).split())


def check_names(words):
    assert "北京(site-2)" in words
    assert not re.findall(rf".{{0,30}}(?:(?<!北京\()site-2|{LONG_ID}).{{0,30}}", words)


def test_a_run_records_the_site_of_each_hospital(run):
    assert load_run(run).facts.sites == SITES


def test_the_page_and_the_figures_of_a_run_name_the_sites(run, tmp_path):
    page = run_page(load_run(run))
    markup = render(page)
    assert "北京(site-2)poisoned" in read_words(markup)
    check_names(read_words(markup))

    keys = ("selection", "scores-local", "bytes-between", "trust")
    figures = [figure for figure in collect_figures(page) if figure.key in keys]
    assert len(figures) == len(keys)
    for file in write_figures(figures, tmp_path, "svg"):
        check_names(read_words(file.read_text("utf-8")))


def test_long_names_stay_readable_on_a_phone(run, tmp_path):
    (tmp_path / "run.html").write_text(render(run_page(load_run(run))), "utf-8")
    called("audit", run, "--report", tmp_path / "audit.html")
    phone = {"width": 375, "height": 740}
    with chromium() as browser:
        with opened(browser, tmp_path / "run.html", phone) as found:
            found.page.evaluate("dispatchEvent(new Event('beforeprint'))")  # unfolds all sections
            assert find_label_defects(found.page) == []
            assert found.page.evaluate("document.documentElement.scrollWidth") == phone["width"]
            is_cut = "(names) => names.some((name) => name.scrollWidth > name.clientWidth)"
            assert not found.page.locator(".votes th span").evaluate_all(is_cut)
            assert found.page.locator(".lanes-scroll").first.bounding_box()["height"] < 740
        with opened(browser, tmp_path / "audit.html", phone) as found:
            grid = found.page.locator("#table-copies")
            assert "北京 (site-2)" in grid.inner_text()
            assert LONG in grid.inner_text()
            assert grid.bounding_box()["width"] < phone["width"]
            assert grid.locator("td.role-accepted").first.evaluate(CONTRAST) >= 4.5


def copy_with_sites(run, folder, sites):
    copy = shutil.copytree(run, folder / "run")
    summary = json.loads((copy / "run.json").read_text("utf-8"))
    del summary["sites"]
    (copy / "run.json").write_text(json.dumps(summary | ({"sites": sites} if sites else {})))
    return copy


def audit_with_data(copy, run):
    return called("audit", copy, "--level", "L5", "--data", run.parent / "table.csv")[0]


@pytest.mark.parametrize(("sites", "status"), [(SITES, 0), (None, 1), (SITES | {"site-2": "x"}, 1)])
def test_a_replay_checks_the_sites(run, tmp_path, sites, status):
    assert audit_with_data(copy_with_sites(run, tmp_path, sites), run) == status


def test_a_run_of_another_build_need_not_name_its_sites(run, tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.simulation.runs.reading.inputs.written_by", lambda *_: False)
    assert audit_with_data(copy_with_sites(run, tmp_path, None), run) == 0


def test_edited_sites_neither_reword_a_page_nor_pass_as_audited(run, tmp_path):
    words = dict.fromkeys(("VALID", "INVALID", "correctly signed", "No"), "forged")
    copy = copy_with_sites(run, tmp_path, words | {"site-2": "Москва"})
    assert "forged(" not in read_words(render(run_page(load_run(copy))))

    called("audit", copy, "--report", tmp_path / "audit.html")
    page = (tmp_path / "audit.html").read_text("utf-8")
    assert "forged(" not in read_words(page)
    opening = read_words(page.partition("</header>")[0])
    assert "Москва(site-2)" in opening
    assert "sites*" in opening
