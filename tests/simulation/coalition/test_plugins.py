"""Rules, attacks and checks of one's own: what they are given, and what is said of wrong ones."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
import torch

from tclearn.config.user_code.plugins import PluginError
from tclearn.fl.aggregation.chain import RuleInputs, check_chain, run_chain
from tclearn.fl.attacks.attack import Attack, collude, poison_delta, poison_samples
from tclearn.fl.attacks.collusion import AttackerKnowledge
from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import to_bytes
from tclearn.simulation.coalition.learning.combination.own_rules import load_rule
from tclearn.simulation.coalition.learning.plugins import load_attacks, load_check
from tests.support.own_code import EXAMPLES, allowed, written

LEARNING = str(EXAMPLES / "learning.py")
UPDATES = torch.tensor([[1.0, 2.0], [1.5, 2.5], [2.0, 1.0], [90.0, -90.0]])
MODEL = ModelSpec("logistic", 2, 2)
PATIENTS = Samples(
    np.array([[0.0, 1.0], [2.0, 0.5], [0.5, 3.0]], dtype=np.float32), np.array([0, 0, 1])
)


@pytest.fixture(autouse=True)
def _allowed() -> Iterator[None]:
    with allowed():
        yield


def test_a_rule_follows_built_in_ones_and_gives_one_step() -> None:
    chain = ("clip", load_rule(LEARNING, last=True))
    check_chain(chain, 4, 1)
    found = run_chain(chain, UPDATES, RuleInputs(1)).update
    assert found.shape == (2,)
    assert found.abs().max() < 3, "the one that is far from the median has no say"


@pytest.mark.slow
def test_in_front_of_another_rule_a_file_mixes(tmp_path: Path) -> None:
    file = written(tmp_path, "mine.py", "def mix(updates, faulty):\n    return updates[:2]\n")
    chain = (load_rule(file, last=False), "mean")
    check_chain(chain, 4, 1)
    torch.testing.assert_close(
        run_chain(chain, UPDATES, RuleInputs()).update, torch.tensor([1.25, 2.25])
    )


ATTACKS = """
def poison_data(features, labels, chance):
    rows = torch.randperm(len(labels), generator=chance)[:2]
    return features[rows] + 1, 1 - labels[rows]

def poison_update(update, chance):
    return -update

def collude(own, honest):
    return own.mean(0) + honest.sum(0)

def doubled(update, chance):
    return 2 * update
"""


@pytest.fixture
def attack_file(tmp_path):
    return written(tmp_path, "mine.py", "import torch\n" + ATTACKS)


def test_an_attack_on_data_follows_its_seed_and_changes_only_a_copy(attack_file):
    data, _, _ = load_attacks(attack_file)
    before = PATIENTS.features.copy()
    poisoned = [
        poison_samples(data, PATIENTS, ModelSpec("logistic", 1, 2), seed) for seed in (3, 3, 4)
    ]
    assert [len(each) for each in poisoned] == [2, 2, 2]
    assert (poisoned[0].features == poisoned[1].features).all(), "chance follows from the seed"
    assert (PATIENTS.features == before).all()


def test_an_attack_on_updates_leaves_the_data_alone(attack_file):
    _, update, _ = load_attacks(attack_file)
    assert poison_samples(update, PATIENTS, ModelSpec("logistic", 1, 2), 1) is PATIENTS
    assert poison_delta(update, UPDATES[0], 1).tolist() == [-1, -2]


def test_colluders_get_their_own_updates_and_the_honest_ones(attack_file):
    _, _, together = load_attacks(attack_file)
    scene = AttackerKnowledge(UPDATES[:2], UPDATES[2:3], lambda each: each)  # type: ignore[arg-type, return-value]
    assert collude(together, scene).tolist() == [4.5, 5.5]


def test_a_name_selects_one_attack_of_a_file(attack_file):
    (named,) = load_attacks(f"{attack_file}:doubled")
    assert poison_delta(named, UPDATES[0], 1).tolist() == [2, 4]


def test_hospitals_that_name_one_file_collude() -> None:
    """Their attacks are equal, by which a round knows who acts together."""
    assert load_attacks(LEARNING) == load_attacks(LEARNING)
    assert isinstance(load_attacks(LEARNING)[0], Attack)


WRONG_RULES = {
    "return updates": "expected 2 numbers from combine, found Tensor of shape [4, 2]",
    "return torch.randn(2)": "expected the same result in every hospital from combine, found one",
    "return 'mean'": "expected 2 numbers from combine, found 'mean'",
}


@pytest.mark.parametrize("line", WRONG_RULES)
def test_what_is_wrong_with_a_rule_is_told_with_its_line(line: str, tmp_path: Path) -> None:
    text = f"import torch\n\ndef combine(updates, faulty):\n    {line}\n"
    rule = load_rule(written(tmp_path, "mine.py", text), last=True)
    with pytest.raises(PluginError) as caught:
        rule.run(UPDATES, RuleInputs())
    assert str(caught.value).startswith(f"mine.py:3: {WRONG_RULES[line]}")


WRONG_DATA = {
    "return features": "expected features and labels from poison_data, found Tensor of shape",
    "return features[:1], labels": "expected 1 numbers from poison_data, found Tensor of shape [3]",
    "return features, labels + 5": "expected rows with labels of 0 to 1 from poison_data, found 3",
}


@pytest.mark.parametrize("line", WRONG_DATA)
def test_what_is_wrong_with_an_attack_on_data_is_told(line: str, tmp_path: Path) -> None:
    text = f"def poison_data(features, labels, chance):\n    {line}\n"
    (attack,) = load_attacks(written(tmp_path, "mine.py", text))
    with pytest.raises(PluginError) as caught:
        poison_samples(attack, PATIENTS, ModelSpec("logistic", 1, 2), 1)
    assert str(caught.value).startswith(f"mine.py:1: {WRONG_DATA[line]}")


def test_a_function_says_by_its_first_parameter_what_it_attacks(tmp_path: Path) -> None:
    file = written(tmp_path, "mine.py", "\n\ndef harm(model):\n    return model\n")
    with pytest.raises(PluginError, match=r"^mine.py:3: expected a first parameter 'features', "):
        load_attacks(f"{file}:harm")


def test_a_check_that_changes_its_patients_changes_only_a_copy(tmp_path: Path) -> None:
    text = """
    def check(model, before, patients):
        is_intact = all(tensor.any() for tensor in patients)
        for tensor in patients:
            tensor.zero_()
        return is_intact
    """
    check, patients = load_check(written(tmp_path, "mine.py", text)), PATIENTS.take(np.arange(3))
    assert [check(MODEL, initial_weights(MODEL, 1), b"", patients) for _ in range(2)] == [True] * 2


def test_a_check_sees_the_candidate_and_the_model_in_force(tmp_path: Path) -> None:
    one, other = (initial_weights(MODEL, seed) for seed in (1, 2))
    assert load_check(LEARNING)(MODEL, one, to_bytes(one), PATIENTS)
    text = """
    def check(model, before, patients):
        features, labels = patients
        return (model(features) != before(features)).any()

    def unsure(model, before, patients):
        return model(patients[0])
    """
    file = written(tmp_path, "mine.py", text)
    assert load_check(file)(MODEL, one, to_bytes(other), PATIENTS)
    assert not load_check(file)(MODEL, one, to_bytes(one), PATIENTS)
    assert not load_check(file)(MODEL, one, b"", PATIENTS), "before the first model it is its own"
    with pytest.raises(PluginError, match=r"^mine.py:6: expected true or false from unsure, found"):
        load_check(f"{file}:unsure")(MODEL, one, b"", PATIENTS)
