"""A stored ``study.yaml`` has the cells that ran, whatever was swept or overridden."""

import pytest

from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.loading.scenario import parse as parse_scenario
from tclearn.studies.definition.plan import plan
from tclearn.studies.definition.source import parse
from tclearn.studies.reproducing import replication_yaml
from tclearn.studies.running import run_study
from tclearn.studies.storage.kept_inputs import collect_inputs
from tests.support.studies import Here, files, planned, read_case
from tests.support.study_files import load

ASKED = "study: s\nquestion: {kind: mean, of: messages}\n"


def store(study):
    return planned(as_yaml(collect_inputs(study)[0]))


def test_a_study_of_quorum_sizes_shows_and_repeats_its_runs(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    settings = "replications=1", "faulty.count=[2]"
    run_study(planned(read_case("stored-study-refused"), *settings), first, engine=Here())
    assert parse_scenario(replication_yaml(first, "0001-f002", 0), "shown").protocol.quorum == 4
    run_study(plan(load(first / "study.yaml")), second, engine=Here())
    assert files(second) == files(first)


@pytest.mark.parametrize(
    ("scenario", "sweep"),
    [
        ("", "protocol.quorum: [3, 4]"),
        ("", "trust: {flat: {}, own: {protocol.quorum: 5}}"),
        ("", "protocol: [pbft, scp]"),
        ("", "model: [logistic, mlp]"),
        ("", "training.steps: [1, 2]"),
        ("", "training.scheme: [sequential, fedavg]"),
        ("", "links: {usual: {}, slow: {network.latency.mean: 1 s}}"),
        ("training.scheme: fedavg", "defence: {plain: {}, guided: {proof.guide: root}}"),
        ("faults: [{kind: silence, hospital: last}]", "hospitals: [4, 7]"),
        ("faults: [{kind: silence, hospital: [1, 2]}]", "faults.0.from_round: [1, 2]"),
    ],
)
def test_what_depends_on_an_axis_is_left_to_each_cell(scenario, sweep):
    study = planned(f"{ASKED}scenario: {{{scenario}}}\nsweep: {{{sweep}}}")
    assert store(study).families == study.families


def test_the_other_defaults_of_a_swept_section_are_kept():
    study = planned(f"{ASKED}sweep: {{data.test_fraction: [10 %, 20 %]}}")
    assert "semantics" in collect_inputs(study)[0]["scenario"]["data"]


def test_cells_that_an_override_removed_are_no_longer_named():
    text = f"""{ASKED.replace("}", ", against: {hospitals: 4}}")}
sweep: {{hospitals: [4, 5, 6]}}
expect:
  - {{where: {{hospitals: [4, 5]}}, at_least: 1}}
  - {{more_than: {{where: {{hospitals: 4}}}}}}
"""
    study = planned(text, "hospitals=[5, 6]")
    stored = store(study)
    assert stored.families == study.families
    assert [claim.where for claim in stored.study.expect] == [{"hospitals": (5,)}]


def test_files_on_an_axis_keep_their_labels(tmp_path):
    for name in ("a.csv", "b.csv"):
        (tmp_path / name).touch()
    keys = "sweep: {data: [a.csv, b.csv]}\nreplications_where: [{where: {data: b.csv}, count: 3}]"
    study = plan(parse(ASKED + keys, "s.yaml", tmp_path, ["data.label=ill"]))
    assert store(study).families == study.families
