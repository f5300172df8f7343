"""The results of a cell do not depend on which other cells its study has, or on their order.

There are three documented exceptions. All cells share one fidelity, and the defaults of TCP, the
uplink and the local validation sets, so these studies name theirs. And the `trigger_rate` of a
control covers the targets of the other cells.
"""

import json
import warnings
from dataclasses import replace

import pytest

from tclearn.config.errors import DroppedSettingWarning
from tclearn.errors import Error
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.execution.cell import replications
from tests.support.baselines import forget_baselines
from tests.support.campaign import stride, thinned
from tests.support.changes import list_changes
from tests.support.studies import planned

pytestmark = [pytest.mark.slow, pytest.mark.campaign]

SCENARIO = {
    "hospitals": 4,
    "rounds": 2,
    "data": {"source": "ageing", "local_fraction": "25 %"},
    "network": {"tcp": False, "uplink": "unlimited"},
    "model": "logistic",
    "signature": "Ed25519",
    "training": {"scheme": "fedavg", "steps": 5, "batch_size": "all", "baselines": "none"},
}


def poison(attack, **keys):
    return {"faults": [{"kind": "poison", "hospital": "last", "attack": attack, **keys}]}


def on_faulty_axis(cell, *counts):
    fault = {key: value for key, value in cell["faults"][0].items() if key != "hospital"}
    return {"faulty": {"count": counts, "fault": fault}}


DOOR = poison("backdoor", trigger={"MMSE": -1}, called="demented")
OTHER_DOOR = poison("backdoor", trigger={"MMSE": 0.5}, called="nondemented")
FLIP = poison("missed-class", missed="demented", called="nondemented")
OTHER_FLIP = poison("missed-class", missed="nondemented", called="demented")
SIGN = poison("sign-flip", factor=5)
STUDIES = {
    "backdoor and flip": ("trigger_rate", DOOR, FLIP),
    "two backdoors": ("trigger_rate", DOOR, OTHER_DOOR),
    "two flips": ("trigger_rate", FLIP, OTHER_FLIP),
    "backdoor and untargeted": ("trigger_rate", DOOR, SIGN),
    "faulty backdoors": ("trigger_rate", on_faulty_axis(DOOR, 1), on_faulty_axis(OTHER_DOOR, 0, 2)),
    "numbers of attackers": ("test_score", on_faulty_axis(SIGN, 1), on_faulty_axis(FLIP, 0, 2)),
    "hospitals": ("test_recall", FLIP, {"hospitals": 5}),
    "metric": ("test_gain", {"privacy.epsilon": 2}, {"validation.report": "auroc"}),
    "withdrawal": ("test_gain", {"withdraw": [{"patients": "30 %"}]}, SIGN),
    "preparation": ("test_pooled", {"training.fraction": "50 %"}, {"data.prepare.scale": False}),
    "shared set": ("test_global", {"data.global_fraction": "30 %"}, SIGN),
    "privacy": ("test_local_with_global", SIGN, {"privacy.epsilon": 2}),
    "rounds": ("test_best", SIGN, {"rounds": 3}),
    "questions": ("test_auroc", SIGN, {"question.of": "test_best"}),
    "selection": ("false_alarm_rate", SIGN, {"selection": {}}),
}
"""The metric of each study, and its two cells beside the control."""

OF_BASELINES = ("test_gain", "test_pooled", "test_global", "test_local_with_global")


def plan(of, cells):
    tree = {"study": "s", "fidelity": "learning", "replications": 2, "scenario": SCENARIO}
    tree["sweep"] = {"cell": cells}
    tree["question"] = {"kind": "difference", "of": of, "against": {"cell": "none"}}
    return planned(json.dumps(tree), *["training.baselines=all"] * (of in OF_BASELINES))


def measure(of, cells, monkeypatch):
    """The estimate and the other measures of each cell but the reference."""
    forget_baselines(monkeypatch)
    study = plan(of, cells)
    rows = {
        cell.id: [json.loads(line) for line in replications(cell.task, 0, 2).lines]
        for family in study.families
        for cell in family.cells()
    }
    return {
        (cell.axes["cell"], cell.faulty_count): (
            cell.estimate,
            cell.measures | {"trigger_rate": None},
        )
        for cell in summarise_rows(study, lambda cell: rows[cell.id]).cells
        if cell.axes["cell"] != "none"
    }


@pytest.mark.parametrize("name", thinned(STUDIES, ["backdoor and flip", "faulty backdoors"]))
@pytest.mark.campaign
def test_a_cell_has_the_same_results_beside_another_and_in_any_order(name, monkeypatch):
    of, first, second = STUDIES[name]
    together = measure(of, {"b": second, "a": first, "none": {}}, monkeypatch)
    apart = measure(of, {"none": {}, "a": first}, monkeypatch)
    apart |= measure(of, {"none": {}, "b": second}, monkeypatch)
    assert together == apart
    assert any(estimate.value is not None for estimate, _ in together.values())


@pytest.mark.campaign
def test_no_key_of_the_schema_changes_the_task_of_a_later_cell():
    cells = {"none": {}, "attack": DOOR}
    alone = [family.task for family in plan("test_score", cells).families]
    changes = list(list_changes(SCENARIO))[:: stride(17, 1)]
    compared = 0
    for key, value in changes:
        try:
            with warnings.catch_warnings(action="ignore", category=DroppedSettingWarning):
                _, *families = plan("test_score", {"neighbour": {key: value}, **cells}).families
        except Error:
            continue
        assert [replace(family.task, study_targets=()) for family in families] == alone, key
        compared += 1
    assert compared > len(changes) / 8
