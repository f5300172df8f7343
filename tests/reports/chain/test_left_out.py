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
    labels = read_labels(draw_chain(page.picture, page.annotations))
    assert labels == dict.fromkeys(dropped, "left out" if is_in_block else "left out*")

    # A shared copy has only the blocks.
    without_tables = draw_chain(page.picture, replace(page.annotations, left_out={}))
    assert read_labels(without_tables) == (labels if is_in_block else {})
