"""The library's studies with real training: each loads, plans, and runs when it is made small."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from tclearn.studies.definition.claims import Expectation
from tclearn.studies.definition.plan import StudyPlan, plan
from tclearn.studies.measures import measures_of
from tests.support.studies import Here, run
from tests.support.study_files import load

pytestmark = pytest.mark.slow

FLIP = "{faulty.fault: {kind: poison, attack: sign-flip, factor: 20}}"
NOISE = "{kind: poison, hospital: hospital-2, attack: gaussian, sigma: 50, forges: true}"
SMALL: Mapping[str, tuple[str, ...]] = {
    "validation-ablation": (
        "scenario.rounds=2",
        "scenario.hospitals=2",
        "sweep.checks={none: {validation.checks: []}, both: {validation.epsilon_global: 3 %}}",
        "question.worst_over=attack",
        f"sweep.attack={{sign-flip: {FLIP}, nan: {{faulty.fault: {{kind: poison, attack: nan}}}}}}",
    ),
    "proof-cost": (
        "scenario.rounds=1",
        "scenario.model={kind: logistic}",
        "sweep.parameters={few: {signature: Ed25519}}",
        "sweep.hospitals=[4]",
    ),
    "norm-bound-sweep": (
        "scenario.rounds=1",
        "scenario.hospitals=3",
        "scenario.model={kind: logistic}",
        "sweep.proof.norm_bound=[0.3]",
        f"sweep.case={{none: {{faults: []}}, one: {{faults: [{NOISE}]}}}}",
    ),
    "non-iid": ("scenario.rounds=1", "sweep={data.alpha: [1, 100], training.scheme: [fedavg]}"),
    "sequential-vs-fedavg": ("scenario.rounds=2", "sweep={hospitals: [1, 5]}", "fidelity=learning"),
}
"""What makes each small enough for a test."""


def small(name: str) -> StudyPlan:
    return plan(
        load(name, [*SMALL[name], "replications=1", "expect=[]", "training.baselines=none"])
    )


def results_of(folder: Path, name: str) -> dict[str, Any]:
    """What a small study found."""
    results = run(small(name), Here(), folder)
    assert all(cell["replications"] == 1 for cell in results["cells"])
    return results


def cells_of(folder: Path, name: str) -> dict[tuple[Any, ...], dict[str, Any]]:
    """What each cell of a small study found, by its axes."""
    results = results_of(folder, name)
    return {tuple(cell["axes"].values()): cell["measures"] for cell in results["cells"]}


@pytest.mark.parametrize("name", SMALL)
def test_a_study_plans_cells_with_training_and_expects_something_of_them(name: str) -> None:
    made = plan(load(name))
    assert made.study.name == name
    assert made.study.fidelity in ("full", "learning")
    assert made.study.description
    assert sum(len(list(family.cells())) for family in made.families) <= 80
    values = dict(made.axes)
    assert made.study.expect
    for expected in made.study.expect:
        assert (expected.of or "final_score") in measures_of("full")
        for axis, wanted in _where(expected):
            for value in wanted if isinstance(wanted, tuple) else (wanted,):
                assert value in values[axis], f"{name}: {axis} {value}"


def _where(expected: Expectation) -> Iterator[tuple[str, Any]]:
    yield from expected.where.items()
    for other in (expected.less_than, expected.more_than):
        if other is not None:
            yield from other.where.items()


def test_a_check_refuses_what_integrity_alone_lets_pass(tmp_path: Path) -> None:
    cells = cells_of(tmp_path, "validation-ablation")
    assert cells["none", "sign-flip", 1]["detection_rate"]["mean"] == 0
    assert cells["both", "sign-flip", 1]["detection_rate"]["mean"] == 1
    for checks in ("none", "both"):
        assert cells[checks, "nan", 1]["detection_rate"]["mean"] == 1  # NaN has no integrity


def test_with_proofs_a_round_costs_what_every_peer_verifies(tmp_path: Path) -> None:
    cells = cells_of(tmp_path, "proof-cost")
    assert cells["few", 4, "without"]["check_proof_us"]["mean"] == 0
    proven = cells["few", 4, "with"]
    # The leader checks three as they come in, the three others all four in its proposal.
    each = proven["check_proof_us"]["mean"] / (3 + 3 * 4)
    assert each == pytest.approx(33_005, abs=2)
    assert proven["check_peer_us"]["mean"] == pytest.approx(15 * each / 4, abs=1)
    assert proven["proof_bytes"]["mean"] > 0


def test_forged_updates_are_refused_and_honest_ones_clipped(tmp_path: Path) -> None:
    cells = cells_of(tmp_path, "norm-bound-sweep")
    assert cells[0.3, "none"]["forged_updates"]["mean"] == 0
    assert cells[0.3, "none"]["honest_over_rate"]["mean"] > 0
    attacked = cells[0.3, "one"]
    assert attacked["forged_refused"]["mean"] == attacked["forged_updates"]["mean"] > 0
    assert attacked["poisoned_over_rate"]["mean"] == 1
    assert attacked["containment"]["held"] == 1


def test_a_mean_is_not_compared_with_a_cell_that_an_override_removed() -> None:
    def against(*overrides: str) -> Mapping[str, Any]:
        return plan(load("non-iid", overrides)).families[0].question.against

    assert against("sweep.data.alpha=[1, 100]") == {"data.alpha": 100}
    assert against("sweep.data.alpha=[1]") == {}


def test_skewed_hospitals_learn_too(tmp_path: Path) -> None:
    cells = cells_of(tmp_path, "non-iid")
    assert set(cells) == {(1, "fedavg"), (100, "fedavg")}
    for measures in cells.values():
        assert measures["accepted"]["mean"] == 1


def test_one_hospital_may_hold_all_data(tmp_path: Path) -> None:
    cells = cells_of(tmp_path, "sequential-vs-fedavg")
    assert cells[1,]["final_loss"]["mean"] < cells[5,]["final_loss"]["mean"]


def test_the_worst_value_over_an_axis_is_told_first(tmp_path: Path) -> None:
    results = results_of(tmp_path, "validation-ablation")
    cells = {tuple(each["axes"].values()): each["estimate"]["value"] for each in results["cells"]}
    worst = [(each["axes"]["checks"], each["value"]) for each in results["worst"]]
    least = {
        checks: min(cells[checks, attack, 1] for attack in ("sign-flip", "nan"))
        for checks in ("none", "both")
    }
    assert worst == sorted(least.items(), key=lambda each: -each[1])
    assert least["none"] < least["both"]
