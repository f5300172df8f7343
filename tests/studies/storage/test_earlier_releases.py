"""A study that release 0.6.0 stored still shows what ran, and keeps its placements."""

import json

import pytest

from tclearn.studies.definition.plan import plan
from tclearn.studies.execution.cell import replications
from tclearn.studies.reproducing import read_cell
from tclearn.studies.running import run_study
from tclearn.studies.storage.restoring import restore_task
from tests.support.places import ROOT
from tests.support.studies import Here, planned
from tests.support.study_files import load

STORED = ROOT / "tests" / "cases" / "studies" / "stored-by-0.6.0"


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted(STORED.glob("cells/*")), ids=lambda file: file.stem)
def test_a_shown_replication_has_the_stored_result(file):
    stored = json.loads(file.read_bytes().splitlines()[1])
    task = read_cell(STORED, file.stem).task
    repeated = json.loads(replications(task, 0, 1).lines[0])
    for measure in "agreement", "termination", "latency_us", "messages":
        assert repeated[measure] == stored[measure]
    assert task.scenario.data.semantics == 5


def test_a_repeat_keeps_the_placements_and_gets_the_corrections(tmp_path):
    results = run_study(plan(load(STORED / "study.yaml")), tmp_path, engine=Here())
    groups, whole, *_ = results.facts.thresholds
    assert (groups.broken, whole.placement) == (1, "last")
    task = read_cell(tmp_path, "0002-f001").task
    assert (task.placement, task.has_early_network) == ("last", False)


def test_a_shown_replication_keeps_its_delays_before_gst():
    (family,) = planned("""
study: slow
scenario:
  hospitals: 4
  rounds: 1
  protocol: {name: pbft}
  network:
    gst: 1 s
    before_gst: {latency: {distribution: lognormal, mean: 90 ms, deviation: 50 ms}}
question: {of: termination}
""").families
    (line,) = replications(restore_task(family.task, STORED), 0, 1).lines
    assert json.loads(line)["latency_us"] == 481139  # computed by 0.6.0
