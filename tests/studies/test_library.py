"""The studies that come with the program, made small: what their authors expect comes out."""

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.studies.definition.plan import plan
from tclearn.studies.definition.source import parse, resolved
from tclearn.studies.execution.cell import replications
from tclearn.studies.storage.identity import compute_identity
from tests.support.studies import Here, run
from tests.support.study_files import library, load

pytestmark = pytest.mark.slow

REDUCED: dict[str, tuple[str, ...]] = {
    "two-thirds": ("sweep.hospitals=[4, 7]", "replications=12"),
    "failure-curves": ("sweep.hospitals=[7]", "replications=1"),
    "majority-is-not-two-thirds": (
        "sweep.hospitals=[5, 7]",
        "replications=12",
    ),
    "hierarchical-trust": (
        "question.search=bisection",
        "faulty.count=theory",
        "replications=120",
        "replications_where=[{where: {faults: two-faced}, count: 8}]",
    ),
    "network-loss": (
        "sweep.network.loss=[40 %]",
        "sweep.time_limit=[10 s]",
        "replications=30",
        "replications_where=[{where: {said again after: 500 ms}, count: 5}]",
    ),
    "voting-coalitions": ("sweep.hospitals=[4, 5, 6]", "replications=12"),
    "weak-network": ("sweep.hospitals=[5]", "replications=200"),
    "round-latency": ("sweep.hospitals=[4]", "replications=10"),
    "random-liars": ("sweep.chance={20 %: {faulty.chance: 20 %}}", "replications=30"),
    "committee": ("sweep.hospitals=[7]", "replications=40"),
    "committee-capture": ("sweep.protocol.voters=[4]", "replications=8", "replications_where=[]"),
    "liveness": (
        "scenario.hospitals=7",
        "faulty.count=[2]",
        "sweep.protocol.round_timeout=[2 s]",
        "sweep.time_limit=[10 min]",
        "replications=12",
        "expect=[{thresholds: {at_least: 2}}]",
    ),
    "rational-hospitals": ("sweep.hospitals=[7]", "faulty.count=[2, 4]", "replications=1"),
    "weighted-votes": ("sweep.protocol.name=[pbft]", "replications=2", "replications_where=[]"),
    "gradual-corruption": ("sweep.hospitals=[7]", "replications=2"),
    "adaptive": ("faulty.count=[5]", "replications=10"),
}
"""Overrides that make a study a matter of seconds."""


@cache
def plan_written_out(name):
    """A study as it is written out, and the plan of that text."""
    file = load(name)
    tree = resolved(file)
    return tree, plan(parse(as_yaml(tree), "again.yaml", file.folder))


@pytest.mark.parametrize("entry", library(), ids=lambda entry: entry.name)
def test_a_study_is_checked_as_a_whole_and_loads_back_to_an_equal_one(entry) -> None:
    tree, again = plan_written_out(entry.name)
    assert resolved(again.file) == tree
    assert (again.study.name, again.study.description) == (entry.name, entry.description)
    assert again.study.expect or again.study.fidelity != "protocol"
    assert again.families
    for family in again.families:
        if family.question.breaks_once and family.question.of == "termination":
            assert family.replications >= (299 if family.size <= 16 else 59)
    original = plan(load(entry.name))
    assert compute_identity(again) == compute_identity(original)
    assert original.notes == again.notes == ()


def test_every_slow_network_of_the_library_changes_its_runs() -> None:
    families = [
        family for entry in library() for family in plan_written_out(entry.name)[1].families
    ]
    # The first family of each kind is its smallest.
    tasks = {}
    for family in families:
        task = family.cell(1).task
        if task.scenario.network.before_gst is not None:
            kind = task.scenario.name, task.scenario.protocol.name, str(task.fault)
            tasks.setdefault(kind, task)
    assert tasks
    for kind, task in tasks.items():
        network = task.scenario.network
        before = network.before_gst.model_copy(update={"latency": network.latency})
        calm = network.model_copy(update={"before_gst": before})
        control = replace(task, scenario=task.scenario.model_copy(update={"network": calm}))
        assert replications(task, 0, 1).lines != replications(control, 0, 1).lines, kind


@pytest.mark.parametrize("name", REDUCED)
def test_a_study_of_the_library_comes_out_as_expected(name: str, tmp_path: Path) -> None:
    study = plan(load(name, REDUCED[name]))
    results = run(study, Here(), tmp_path)
    checked = [each for each in results["expectations"] if not each.get("skipped")]
    assert checked
    assert [each for each in checked if not each["met"]] == []
    assert results["as_expected"]
    assert all(each["decided"] for each in results["thresholds"])
    if study.searches:
        assert {each["agrees"] for each in results["thresholds"]} <= {True, None}


def test_two_thirds_covers_sizes_protocols_and_adversaries() -> None:
    _, study = plan_written_out("two-thirds")
    assert dict(study.axes[:-1]) == {
        "protocol.name": ("majority", "pbft", "scp"),
        "hospitals": (*range(4, 14), 16, 31, 64),
        "adversary": ("two-faced", "silent", "silent at random", "naysayers"),
    }
    assert study.families[-1].counts == (0, 21, 22)
    assert {each.size: each.replications for each in study.families if each.size > 13} == {
        16: 300,
        31: 60,
        64: 60,
    }


@pytest.mark.parametrize(("count", "turns"), [(40, 8), (7, 2)])
def test_two_thirds_limits_its_fixed_attacks_but_not_its_guided_search(count, turns, tmp_path):
    small = "sweep.hospitals=[4]", "sweep.protocol.name=[majority]", "replications=40"
    study = plan(load("two-thirds", (*small, f"sweep.adversary.two-faced.question.budget={count}")))
    agreement, termination, *_ = run(study, Here(), tmp_path)["thresholds"]
    attacked = next(probe for probe in agreement["probes"] if probe["faulty"] == 1)
    assert (attacked["replications"], attacked["guided"]["runs"]) == (1 + 3 * turns, 5 * count)
    assert max(probe["replications"] for probe in termination["probes"]) == 40
