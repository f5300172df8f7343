"""A key that names a class takes it without quotes, even if it looks like a number."""

import pytest

from tclearn.config.faults.poisoning import MissedClass
from tclearn.loading.scenario import parse
from tests.support.studies import planned


@pytest.mark.parametrize("name", ["1", "007", "1.10", "-1", "true"])
def test_a_class_keeps_its_spelling_in_every_key(name):
    text = f"""
    scenario: digits
    training: {{class_weights: {{{name}: 2}}}}
    faults:
      - {{kind: poison, hospital: 1, attack: missed-class, missed: {name}, called: 7}}
      - {{kind: poison, hospital: 2, attack: backdoor, trigger: {{x0: 3}}, called: 0}}
    recall: {{reported: [{{trigger: {{x0: 3}}, called: {name}}}]}}
    """
    scenario = parse(text, "digits.yaml", overrides=[f"faults.1.called={name}"])
    flip, backdoor = scenario.faults
    assert (flip.missed, flip.called, backdoor.called) == (name, "7", name)
    assert scenario.recall.reported[0].called == name
    assert scenario.training.class_weights == {name: 2}


def test_a_class_may_be_a_number_in_python():
    fault = {"kind": "poison", "hospital": "a", "attack": "missed-class", "missed": 1, "called": 7}
    assert MissedClass.model_validate(fault).missed == "1"


def test_a_class_may_have_a_long_name():
    name = "an answer in a survey " * 20
    fault = {"kind": "poison", "hospital": "a", "attack": "missed-class", "missed": name}
    assert MissedClass.model_validate(fault | {"called": name}).called == name


def test_a_study_sweeps_classes_that_are_digits(tmp_path):
    rows = (f"{row},{row % 3}" for row in range(300))
    (tmp_path / "digits.csv").write_text("\n".join(["x,digit", *rows]))
    text = f"""
    study: digits
    scenario: {{data: {{source: '{tmp_path / "digits.csv"}', label: digit}}}}
    faulty: {{count: 1, fault: {{kind: poison, attack: missed-class, missed: 1, called: 0}}}}
    sweep: {{faulty.fault.missed: [1, 2]}}
    question: {{kind: mean, of: test_score}}
    """
    assert [family.task.fault["missed"] for family in planned(text).families] == ["1", "2"]
