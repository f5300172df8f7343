"""The picture of the chain and the ledger explorer, on a forked ledger in a real browser."""

from dataclasses import replace

import pytest
from playwright.sync_api import expect

import tclearn
from tclearn.ledger.audit import audit_run
from tclearn.reports.chain.blocks import read_replica
from tclearn.reports.chain.branches import read_tree
from tclearn.reports.chain.explorer import draw_explorer
from tclearn.reports.chain.picture import draw_chain
from tclearn.reports.page.document import render
from tclearn.reports.run import sequence_part as slots
from tclearn.reports.run.report import run_page
from tclearn.reports.run.shared_report import shared_page
from tclearn.reports.run_charts import judgement_charts
from tests.support.browser import chromium, opened
from tests.support.reporting import HOSTILE, read_answers

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def forked(tmp_path_factory):
    folder = tmp_path_factory.mktemp("forked") / "run"
    return tclearn.run("majority-twin", folder, settings=["signature=Ed25519"])


@pytest.fixture(scope="module")
def file(forked):
    path = forked.path.parent / "report.html"
    path.write_text(render(run_page(forked)), "utf-8")
    return path


@pytest.fixture(scope="module")
def browser():
    with chromium() as launched:
        yield launched


@pytest.mark.parametrize("width", [1280, 390])
def test_a_reader_sees_the_fork_and_explores_its_blocks(browser, file, width):
    with opened(browser, file, viewport={"width": width, "height": 720}) as window:
        page = window.page
        expect(page.locator("header .answers")).to_contain_text("forked at block 1")
        assert page.locator(".side").all_text_contents() == [
            "Branch 1: held by hospital-1, hospital-2. hospital-5 signed both",
            "Branch 2: held by hospital-3, hospital-4. hospital-5 signed both",
        ]
        expect(page.locator("[data-chart=fork-quorums]")).to_be_in_viewport(ratio=1)
        assert page.evaluate("document.documentElement.scrollWidth") <= width

        page.locator("#ledger summary").click()
        block = page.locator("#explorer article:visible")
        expect(block).to_contain_text("Block 1, branch 1: accepted model")
        expect(block).to_contain_text("hospital-5, FORK")
        expect(block.locator("tbody tr").first).to_contain_text("✓ accepts")
        expect(block).to_contain_text("updates byhospital-1")
        expect(block).to_contain_text("proposed at")
        page.locator("#chain a[title^='block 1:']").last.click()
        expect(block).to_contain_text("Block 1, branch 2")
        expect(block).to_contain_text("signed byhospital-3, hospital-4, hospital-5")
        expect(block.locator("h3")).to_be_in_viewport()

        page.keyboard.press("ArrowDown")
        expect(block).to_contain_text("Block 2, branch 1")
        page.reload()
        expect(block).to_contain_text("Block 2, branch 1")
        block.locator("dd a").first.click()
        expect(block).to_contain_text("Block 1, branch 1")
        assert window.troubles == []


@pytest.mark.parametrize("width", [1280, 390])
def test_a_reader_follows_a_block_to_its_messages_and_steps_to_the_fork(browser, file, width):
    with opened(browser, file, viewport={"width": width, "height": 720}) as window:
        page = window.page
        page.locator("#messages summary").click()
        diagram = page.locator(".sequence:visible")
        said = diagram.locator(".narration")
        expect(diagram.locator("h3")).to_have_text("Slot 1: the fork")
        expect(diagram).to_contain_text("hospital-3 and hospital-4 decided B.")
        expect(diagram).to_contain_text("2 accepted it and 2 got no candidate in time.")
        page.locator("#chain a[title^='block 2:']").first.click()
        page.get_by_role("link", name="sequence diagram of slot 2").click()
        expect(diagram.locator("h3")).to_contain_text("Slot 2")
        expect(diagram.locator("h3")).to_be_in_viewport()
        page.keyboard.press("ArrowRight")
        expect(said).to_contain_text("split: hospital-1, hospital-2, hospital-5 | hospital-3")

        page.select_option(".sequences select", "slot-1")
        diagram.get_by_role("button", name="The conflict").click()
        expect(said).to_contain_text("hospital-4 decides B")
        expect(said).to_contain_text("'vote B' from hospital-3, hospital-5/twin")
        expect(diagram.locator("line.current")).to_have_count(2)
        expect(diagram.locator("g.current")).to_be_in_viewport()
        expect(diagram.locator(".lane-names span").nth(3)).to_have_text("vote B")
        diagram.get_by_role("button", name="Next").click()
        expect(diagram.locator(".lane-names span").nth(3)).to_have_text("decides B")
        page.keyboard.press("ArrowLeft")
        expect(said).to_contain_text("hospital-4 decides B")
        diagram.locator("[data-step=timeout]").first.click()
        expect(said).to_contain_text("at 5.000 s: hospital-3 times out")
        assert page.evaluate("document.documentElement.scrollWidth") <= width

        diagram.get_by_role("link", name="empty").click()
        expect(page.locator("#explorer article:visible")).to_contain_text("Block 1, branch 2")
        assert window.troubles == []


def test_a_page_has_the_requested_slots_and_as_many_notable_ones_as_fit(forked, monkeypatch):
    tree = read_tree(forked.path, read_replica(forked.reference), audit_run(forked.path))
    monkeypatch.setattr(slots, "SLOTS_MAX", 1)
    part = slots.draw_slots(forked, tree, [2])
    assert ([each.slot for each in part.diagrams], part.left_out[:2]) == ([2, 1], (3, 4))
    monkeypatch.setattr(slots, "MARKS_MAX", 1)
    section = slots.sequence_section(forked, tree, [2, 4])
    assert [each.slot for each in section.parts[0].diagrams] == [2, 4]
    explorer = draw_explorer(slots.link_slots(tree, section))
    assert 'href="#slot-2"' in explorer
    assert "tclearn report --slot 1" in explorer


def test_a_shared_copy_shows_the_same_fork(forked, tmp_path):
    tclearn.share(forked.path, tmp_path / "copy")
    page = shared_page(tmp_path / "copy", "copy", lambda _: None)
    assert "hospital-5 is convicted" in read_answers(page.answers)["hospitals"]
    assert draw_chain(page.picture).count("hospital-5 signed both") == 2


def test_the_picture_names_the_score_that_it_plots(file):
    assert "<span>accuracy on" in file.read_text("utf-8")


def test_nobody_is_marked_without_a_conviction(forked):
    audit = replace(audit_run(forked.path), findings=(), recorded=())
    tree = read_tree(forked.path, read_replica(forked.reference), audit)
    assert len(tree.branches) == 2
    assert "<mark" not in draw_chain(tree)
    assert "convicted" not in draw_explorer(tree)


def test_names_of_replicas_stay_text(forked):
    tree = read_tree(forked.path, read_replica(forked.reference), audit_run(forked.path))
    renamed = tuple(replace(each, replica=HOSTILE, holders=[HOSTILE]) for each in tree.branches)
    for draw in (draw_chain, draw_explorer):
        markup = draw(replace(tree, branches=renamed))
        assert "&lt;img" in markup
        assert "<img" not in markup


def test_a_round_without_a_candidate_is_no_refused_model(forked, file):
    assert "block 3: empty" in file.read_text("utf-8")


def test_an_empty_block_has_no_mark_of_a_rejection(forked):
    tree = read_tree(forked.path, read_replica(forked.reference), audit_run(forked.path))
    for drawn in (draw_chain(tree), draw_explorer(tree)):
        without_legend = drawn.partition("<figcaption")[0]
        assert "no proposal" in without_legend
        assert "✕" not in without_legend

    *_, votes = judgement_charts(forked)
    totals = {bars.name: sum(bars.values) for bars in votes.bars}
    assert totals["reject"] == 0 < totals["empty block"]
