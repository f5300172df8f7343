"""The picture at the top of a report shows whose update did not enter a model."""

import csv
import re
from dataclasses import replace

import pytest

import tclearn
from tclearn.reports.chain.picture import draw_chain
from tclearn.reports.run.report import run_page

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: poisoned
hospitals: 5
rounds: 2
model: logistic
signature: Ed25519
training: {scheme: fedavg, baselines: none}
faults: [{kind: poison, hospital: 5, attack: sign-flip, factor: 50, from_round: 2}]
"""
LEGEND = "Left out"


def read_labels(picture):
    """The label of each marked cell, by its block and the name of its row."""
    rows = re.findall(r'<th scope="row".*?<span>(.*?)</span>(.*?)</tr>', str(picture))
    return {
        (height, name): label[1]
        for name, cells in rows
        for height, cell in enumerate(re.findall(r"<td.*?</td>", cells))
        if (label := re.search(r"<mark>(.*?)</mark>", cell))
    }


@pytest.mark.parametrize(
    ("defence", "is_in_block"), [("selection={}", True), ("combination.rules=[krum]", False)]
)
def test_the_marked_updates_are_those_that_the_run_lists_as_dropped(tmp_path, defence, is_in_block):
    run = tclearn.run(SCENARIO, tmp_path / "run", settings=[defence], workers=1)
    with (run.path / "metrics" / "updates.csv").open(encoding="utf-8") as file:
        rows = [row for row in csv.DictReader(file) if row["fate"] == "outranked"]
    dropped = [(int(row["slot"]), row["hospital"]) for row in rows]
    assert (2, "hospital-5") in dropped

    page = run_page(run)
    picture = draw_chain(page.picture, page.annotations)
    labels = read_labels(picture)
    assert labels == dict.fromkeys(dropped, "left out" if is_in_block else "left out*")
    assert LEGEND in str(picture)

    # A shared copy has only the blocks.
    without_tables = draw_chain(page.picture, replace(page.annotations, left_out={}))
    assert read_labels(without_tables) == (labels if is_in_block else {})
    assert (LEGEND in str(without_tables)) == is_in_block


def test_a_refused_update_is_marked_although_its_block_has_no_model(tmp_path):
    forger = "faults=[{kind: poison, hospital: 1, attack: scaling, factor: 50, forges: true}]"
    settings = [forger, "proof.norm_bound=0.05", "training.scheme=sequential", "rounds=1"]
    page = run_page(tclearn.run(SCENARIO, tmp_path / "run", settings=settings, workers=1))
    labels = read_labels(draw_chain(page.picture, page.annotations))
    assert labels == {(1, "hospital-1"): "left out*"}


def test_the_updates_that_a_leader_hides_are_marked(tmp_path):
    settings = ["faults=[{kind: hide, hospital: 1}]", "rounds=1"]
    page = run_page(tclearn.run(SCENARIO, tmp_path / "run", settings=settings, workers=1))
    assert page.annotations.left_out == {1: {f"hospital-{number}" for number in (2, 3, 4, 5)}}


def test_an_update_that_was_still_in_training_is_marked(tmp_path):
    settings = ["faults=[{kind: slow, hospital: 4, factor: 30000}]"]
    page = run_page(tclearn.run(SCENARIO, tmp_path / "run", settings=settings, workers=1))
    labels = read_labels(draw_chain(page.picture, page.annotations))
    assert labels == {(1, "hospital-4"): "left out*", (2, "hospital-4"): "left out*"}
