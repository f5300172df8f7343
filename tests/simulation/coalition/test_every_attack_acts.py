"""Every attack of the schema changes the predictions of every kind of model, on every task.

A defence looks good if the attack on it does nothing. An attack that cannot act must therefore be
rejected, or get a note.
"""

import json
from functools import cache
from typing import Literal, get_args, get_origin

import numpy as np
import pytest
import torch

from tclearn.config.errors import ScenarioError
from tclearn.config.faults.poisoning import Attack, PluginAttack, Poison
from tclearn.config.schema.learning_sections import TASK_SCORES
from tclearn.config.schema.models import Model
from tclearn.fl.models.model import scores
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tests.support.campaign import thinned
from tests.support.own_code import allowed

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: acts
hospitals: 5
rounds: 2
signature: Ed25519
data: data.npz
training: {steps: 3, batch_size: 8, learning_rate: 0.1, baselines: none}
validation: none
"""
MODULE = """
from torch import nn

class Model(nn.Module):
    def __init__(self, outputs, per_pixel):
        super().__init__()
        self.head = nn.Conv2d(1, outputs, 1) if per_pixel else nn.Linear(16, outputs)
        self.per_pixel = per_pixel

    def forward(self, images):
        return self.head(images if self.per_pixel else images.flatten(1))
"""
OUTPUT_COUNTS = {
    "classification": 2,
    "classification of three": 3,
    "survival": 1,
    "regression": 1,
    "multi-label": 2,
    "segmentation": 2,
}
MODEL_KEYS = {"mlp": {"hidden": [4]}, "cnn": {"channels": [4]}, "unet": {"channels": [2]}}
ATTACK_KEYS = {"missed": "1", "called": "0", "trigger": {"x0": 5}, "bits": 200}
"""The keys without a default, and enough flipped bits that some are significant."""
CHANGE_MIN = 1e-4
"""The smallest change of a prediction that is no rounding error."""


def list_members(union):
    return get_args(get_args(union)[0])


def read_word(section, key):
    (word,) = get_args(section.model_fields[key].annotation)
    return word


def list_choices(annotation):
    """The values of a key that is a switch or a word, and so selects a variant of an attack."""
    if annotation is bool:
        return [True]
    if get_origin(annotation) is Literal:
        return list(get_args(annotation))
    return [choice for part in get_args(annotation) for choice in list_choices(part)]


def list_attacks():
    for attack in list_members(Attack):
        if attack is PluginAttack:
            continue
        fields = attack.model_fields
        plain = {"attack": read_word(attack, "attack")}
        plain |= {key: value for key, value in ATTACK_KEYS.items() if key in fields}
        yield plain
        for key in sorted(fields.keys() - Poison.model_fields.keys() - {"attack"}):
            choices = list_choices(fields[key].annotation)
            yield from (plain | {key: value} for value in choices if value != fields[key].default)


def list_settings():
    """Each kind of model with each task; a U-Net fits only segmentation."""
    kinds = [read_word(model, "kind") for model in list_members(Model)]
    for task in dict.fromkeys([*TASK_SCORES, *OUTPUT_COUNTS]):
        if task == "segmentation":
            yield from ((kind, task) for kind in ("unet", "module"))
        else:
            yield from ((kind, task) for kind in kinds if kind != "unet")


def write_data(folder, task):
    rng = np.random.default_rng(0)
    images = rng.normal(size=(160, 1, 4, 4)).astype(np.float32)
    risks = images[:, 0, 0, :3] + rng.normal(size=(160, 3)).astype(np.float32)
    truth = {
        "classification": {"labels": risks[:, :2].argmax(1)},
        "classification of three": {"labels": risks.argmax(1)},
        "survival": {"targets": np.stack((np.exp(risks[:, 0]), risks[:, 1] > -1), 1)},
        "regression": {"targets": risks[:, :1]},
        "multi-label": {"targets": (risks[:, :2] > 0).astype(np.float32)},
        "segmentation": {"targets": (images[:, 0] > 0).astype(np.int64)},
    }
    np.savez(folder / "data.npz", features=images, **truth[task])


def load(folder, kind, task, scheme, attack):
    model = {"kind": kind, **MODEL_KEYS.get(kind, {})}
    if kind == "module":
        arguments = {"outputs": OUTPUT_COUNTS[task], "per_pixel": task == "segmentation"}
        model |= {"file": "model.py", "arguments": arguments}
    faults = [] if attack is None else [{"kind": "poison", "hospital": [1, 2], **attack}]
    text = f"{SCENARIO}model: {json.dumps(model)}\nfaults: {json.dumps(faults)}"
    settings = [f"task={task.split()[0]}", f"training.scheme={scheme}"]
    return parse(text, "acts", folder, settings)


def predict(scenario):
    """The final model's outputs on G, without what a softmax or a Cox model ignores."""
    coalition = bootstrap(scenario)
    spec = coalition.plan.model
    weights = from_bytes(spec, learn(scenario, coalition).model)
    outputs = scores(spec, weights, torch.tensor(coalition.plan.global_set.features[:]))
    if scenario.task in ("classification", "segmentation"):
        return outputs.log_softmax(1)
    return outputs - outputs.mean() if scenario.task == "survival" else outputs


IN_CI = [
    ("logistic", "classification"),
    ("module", "classification"),
    ("mlp", "classification of three"),
    ("logistic", "survival"),
    ("cnn", "regression"),
    ("logistic", "multi-label"),
    ("unet", "segmentation"),
]


@pytest.mark.campaign
@pytest.mark.parametrize(("kind", "task"), thinned(list_settings(), IN_CI))
def test_an_attack_changes_the_predictions_or_is_rejected(tmp_path, kind, task):
    write_data(tmp_path, task)
    (tmp_path / "model.py").write_text(MODULE)

    @cache
    def predict_controls(scheme):
        # Colluders who merely send the honest mean also change the model, but are no attack.
        controls = [None, {"attack": "a-little", "deviations": 0}][: 1 + (scheme == "fedavg")]
        return [predict(load(tmp_path, kind, task, scheme, control)) for control in controls]

    acting, idle = [], []
    with allowed():
        predict_controls("fedavg")  # only an attack may be the cause of a rejection
        for attack in list_attacks():
            for scheme in ("fedavg", "sequential"):
                try:
                    scenario = load(tmp_path, kind, task, scheme, attack)
                except ScenarioError:
                    continue
                attacked = predict(scenario)
                controls = predict_controls(scheme)
                is_idle = any((attacked - each).abs().max() < CHANGE_MIN for each in controls)
                (idle if is_idle else acting).append(attack)
                break

    assert not idle
    if task.startswith("classification"):
        assert acting == list(list_attacks())
    else:
        assert {"sign-flip", "min-max", "just-kept"} <= {attack["attack"] for attack in acting}
