"""Sequence diagrams of counterexamples, failed replications and large coalitions."""

import json
from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest
from playwright.sync_api import expect

import tclearn as api
from tclearn.analysis.history.recorder import Recorder
from tclearn.analysis.history.steps import StepKind
from tclearn.analysis.history.trial import record_trial
from tclearn.consensus.statements import Message
from tclearn.reports.page.document import render
from tclearn.reports.page.parts import Absent, Page, PageSection, Verdict
from tclearn.reports.sequence.diagram import LANES_CHOSEN, STEPS_MAX, Diagrams, make_diagram
from tclearn.reports.sequence.layout import place_steps
from tclearn.reports.sequence.picture import draw_figure
from tclearn.reports.study.sequence_part import failure_sections
from tclearn.simulation.consensus_only.trial import Trial
from tests.support.browser import chromium, opened
from tests.support.program import one_object, tclearn
from tests.support.reporting import HOSTILE
from tests.support.studies import SMALL
from tests.support.trials import coalition, silent

pytestmark = pytest.mark.slow


def list_texts(svg):
    return [each.text for each in fromstring(svg).iterfind(".//{*}text")]  # noqa: S314 (our own)


def test_explore_writes_its_counterexample_as_a_page_and_as_a_figure(tmp_path):
    words = ("explore", "majority-twin", "--html", "x.html")
    found = one_object(tclearn(*words, "--figures", "f", "--json", cwd=tmp_path).stdout)
    page = (tmp_path / found["violation"]["page"]).read_text("utf-8")
    assert "hospital-4 and hospital-5 decided B." in page
    texts = list_texts((tmp_path / found["violation"]["figure"]).read_text("utf-8"))
    assert {"hospital-1/twin", "(Byzantine)", "network partition", "decided B"} <= set(texts)

    (tmp_path / "x.html").write_text("mine")
    assert "not a tclearn report; give another --html" in tclearn(*words, cwd=tmp_path).stderr
    safe = ("explore", "two-thirds-twin", "--search", "guided", "--limit", "1", "--html", "y.html")
    assert "no diagram is written" in tclearn(*safe, cwd=tmp_path).stdout
    assert not (tmp_path / "y.html").exists()


def test_a_study_shows_a_fork_and_a_halt_unless_they_do_not_repeat(tmp_path):
    (tmp_path / "small.yaml").write_text(SMALL.replace("[4, 5]", "[4]"))
    done = tclearn("study", "small.yaml", "--out", "s", "--workers", "1", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    (section,) = failure_sections(api.load_study(tmp_path / "s"))
    fork, halt = section.parts[0].diagrams
    assert (fork.title, len(fork.history.decisions)) == ("Agreement fails", 2)
    assert halt.summary.endswith("No honest hospital decided.")
    assert list(halt.history.faulty.values()) == ["silent"] * 2

    results = json.loads((tmp_path / "s" / "results.json").read_text())
    sound = next(each for each in results["cells"] if each["axes"]["faulty"] == 0)
    sound["measures"]["agreement"]["violated"] = 1
    (tmp_path / "s" / "results.json").write_text(json.dumps(results))
    rows = tmp_path / "s" / "cells" / f"{sound['id']}.jsonl"
    rows.write_text(rows.read_text().replace('"held"', '"violated"'))
    (section,) = failure_sections(api.load_study(tmp_path / "s"))
    assert isinstance(section.parts[0], Absent)
    assert "does not fail in agreement" in section.parts[0].why


def test_of_many_hospitals_some_of_each_behaviour_are_drawn_and_every_arrow_points_down():
    history, _ = record_trial(Trial(coalition(16), "scp", faults=silent(["h15"]), mode="judged"))
    drawn = make_diagram("x", "", history).history
    assert (len(drawn.lanes), len(drawn.states)) == (LANES_CHOSEN, 16)
    assert {"h01", "h15"} <= set(drawn.lanes)
    boxes = {box.step.number: box for box in place_steps(drawn.steps)}
    pairs = [(boxes.get(r.origin), box) for box in boxes.values() for r in box.step.received]
    assert sum(source is not None for source, _ in pairs) > 100
    assert all(source.bottom < box.top for source, box in pairs if source)
    assert len({(box.step.lane, box.top) for box in boxes.values()}) == len(boxes)
    assert len({box.top for box in boxes.values()}) < len(boxes) / 3


def test_a_long_history_loses_its_middle_but_no_decision():
    recorder = Recorder(["a"], {})
    for number in range(1000):
        recorder.sign("a", Message(1, "say", number))
        if number == 500:
            recorder.decide("a", b"x")
    kinds = [each.kind for each in make_diagram("x", "", recorder.finish()).history.steps]
    assert len(kinds) == STEPS_MAX + 3
    assert kinds[200:203] == [StepKind.FOLD, StepKind.DECIDE, StepKind.FOLD]


def test_hostile_names_stay_text_in_a_page_and_in_a_figure(tmp_path):
    other = "\x00\ud800\n]]>"
    recorder = Recorder([HOSTILE, other], {HOSTILE: "Byzantine"})
    recorder.receive(other, HOSTILE, Message(1, HOSTILE, 0), [(HOSTILE, Message(1, other, 0))])
    recorder.time_out(other, HOSTILE)
    diagram = replace(make_diagram("x", HOSTILE, recorder.finish()), command=HOSTILE)
    assert "\\x00\\ud800\\n]]>" in list_texts(draw_figure(diagram))
    section = PageSection("messages", "", "", (Diagrams((diagram,)),))
    page = render(Page(kicker="", title="", verdict=Verdict("bad", "", ""), sections=(section,)))
    (tmp_path / "x.html").write_bytes(page.encode(errors="backslashreplace"))
    viewport = {"width": 390, "height": 720}
    with chromium() as browser, opened(browser, tmp_path / "x.html", viewport=viewport) as window:
        window.page.locator(".lanes-scroll").press("End")
        expect(window.page.locator(".narration li")).to_contain_text(f"from {HOSTILE}, with")
        assert window.page.evaluate("[window.hacked, document.images.length]") == [None, 0]
        assert window.page.evaluate("document.documentElement.scrollWidth") <= 390
        assert window.troubles == []
