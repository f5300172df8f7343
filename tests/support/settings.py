"""The settings whose pairs are tested, and the tiny scenario that a choice of them gives."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
import yaml


@dataclass(frozen=True)
class Setting:
    text: str = "{}"
    """The YAML that the setting adds to a scenario. If two set one key, the later choice wins."""
    features: tuple[str, ...] = ()
    """The setting's rows in the table of features."""


def _task(name, targets, *features):
    data = f"{{source: {name.removesuffix('.py')}.csv, patient: patient, targets: {targets}}}"
    return Setting(f"{{task: {name}, data: {data}}}", ("other task", *features))


def _notices(*notices):
    entries = (f"{{kind: {kind}, hospital: hospital-2, from_round: {at}}}" for kind, at in notices)
    return f"notices: [{', '.join(entries)}]"


def _either(name, text, *features):
    return {f"no-{name}": Setting(), name: Setting(text, features)}


CHOICES = {
    "task": {
        "classification": Setting("data: {source: classes.csv, patient: patient, label: ill}"),
        "survival": _task("survival", "[time, event], event: 1, confirmed: patient", "survival"),
        "regression": _task("regression", "[level]"),
        "multi-label": _task("multi-label", "[ill, old]"),
        "own-task": _task("task.py", "[level]"),
        "segmentation": Setting(
            """
            task: segmentation
            training: {batch_size: 4}
            data: {source: images.npz}
            model: {kind: unet, channels: [4], norm: group}
            validation: {batch_size: 64}
            """,
            ("other task", "network"),
        ),
        "policy": Setting(
            """
            data: {source: dose-planning, prepare: {scale: false}}
            training: {learning_rate: 3, epochs: 3}
            validation: {score: return}
            """,
            ("policy",),
        ),
    },
    "model": {
        "built-in-model": Setting(),
        "own-module": Setting("model: {kind: 'net.py:Plain'}", ("network",)),
        "batch-norm": Setting("model: {kind: 'net.py:Normalised'}", ("network", "batch norm")),
    },
    "scheme": {
        "sequential": Setting(),
        "fedavg": Setting("training: {scheme: fedavg}", ("fedavg",)),
    },
    "optimiser": {
        "sgd": Setting(),
        "momentum": Setting(
            "training: {momentum: 0.3, prox: 0.01, weight_decay: 0.001}",
            ("momentum", "prox", "weight decay"),
        ),
        "client-momentum": Setting("training: {client_momentum: 0.3}", ("client momentum",)),
        "adamw": Setting(
            "training: {optimizer: adamw, learning_rate: 0.1, steps: 6}", ("adam", "steps")
        ),
        "class-weights": Setting("training: {class_weights: balanced}", ("class weights",)),
        "own-loop": Setting("training: {loop: loop.py}", ("loop",)),
    },
    "server": _either("fedadam", "training: {server: {learning_rate: 0.2}}", "fedadam"),
    "sampling": _either("sampling", "training: {fraction: 75 %}", "sampling"),
    "pipeline": _either("pipeline", "training: {pipeline: true}", "pipeline"),
    "votes": {
        "fixed-votes": Setting("validation: {epsilon_global: 3 %, epsilon_local: 20 %}"),
        "auto": Setting("validation: {epsilon_global: auto, epsilon_local: auto}", ("auto",)),
        "no-local-sets": Setting(
            "{validation: {epsilon_global: 3 %, epsilon_local: 20 %}, data: {local_fraction: 0 %}}",
            ("no local sets",),
        ),
        "learned-votes": Setting(
            """
            validation:
              epsilon_global: 3 %
              epsilon_local: 20 %
              conformal: {history: 2}
              length: {history: 2}
            """,
            ("conformal", "length"),
        ),
    },
    "report": _either("report", "validation: {report: auroc}", "report"),
    "selection": _either("selection", "selection: {}", "selection"),
    "admission": _either("admission", "admission: {}", "admission"),
    "combination": {
        "mean": Setting(),
        "robust-rules": Setting("combination: {}", ("combination",)),
        "trust-root": Setting(
            "{combination: {rules: [trust-root]}, data: {root_fraction: 10 %}}",
            ("combination", "root set"),
        ),
        "scoring": Setting(
            "combination: {scoring: committee.py, rules: [committee.py]}",
            ("combination", "scoring"),
        ),
    },
    "proof": {
        "no-proof": Setting(),
        "proof": Setting("proof: {norm_bound: 8}", ("proof",)),
        "adaptive-bound": Setting(
            "proof: {norm_bound: 8, adaptive: {floor: 1}}", ("proof", "adaptive bound")
        ),
        "guide": Setting("proof: {guide: root}", ("proof", "guide", "root set")),
    },
    "aggregation": {
        "plaintext": Setting(),
        "masking": Setting("protection: {aggregation: masking}", ("masking",)),
        "search": Setting("protection: {aggregation: masking, search: {}}", ("masking", "search")),
        "he-threshold": Setting("protection: {aggregation: he-threshold}", ("encryption",)),
    },
    "transport": _either(
        "sealed-files", "protection: {transport: hybrid, trust: B}", "secret files"
    ),
    "privacy": {
        "no-privacy": Setting(),
        "dp-sgd": Setting(
            "privacy: {epsilon: 10, delta: 0.001, clip: 2}", ("privacy", "dp-sgd", "no local sets")
        ),
        "noised-updates": Setting(
            "privacy: {epsilon: 100, delta: 0.001, level: hospital, clip: 1}",
            ("privacy", "no local sets"),
        ),
    },
    "preparation": _either(
        "federated-fit", "data: {prepare: {fit: federated, impute: mean}}", "federated fit"
    ),
    "arrivals": _either(
        "arrivals", "data: {arrivals: {rounds_per_year: 1, first: 70 %, rate: 10 %}}", "arrivals"
    ),
    "consent": {
        "no-withdrawal": Setting(),
        "withdrawals": Setting("withdraw: [{patients: 5 %, from_round: 3}]", ("withdrawals",)),
        "unlearning": Setting(
            f"{{withdraw: [{{patients: 10 %, from_round: 2}}], {_notices(('unlearn', 2))}}}",
            ("withdrawals", "requests"),
        ),
        "dropped-rows": Setting(_notices(("withdraw", 3)), ("dropped rows", "requests")),
    },
    "members": {
        "fixed-members": Setting(),
        "join": Setting(
            "notices: [{kind: join, hospital: hospital-3, from_round: 2}]",
            ("membership", "requests"),
        ),
        "leave": Setting(
            "notices: [{kind: leave, hospital: hospital-3, from_round: 3}]",
            ("membership", "requests"),
        ),
        "new-key": Setting(_notices(("rotate", 2)), ("new key", "requests")),
        "opinion": Setting(_notices(("opinion", 2), ("roll-back", 3)), ("requests",)),
    },
    "review": _either("review", "review: {reviewers: 2, every: 2}", "review"),
    "recall": _either("recall", "recall: {}", "recall"),
    "screening": _either("screening", "screening: {patients: 2}", "screening"),
    "protocol": {
        "scp": Setting(),
        "pbft": Setting("protocol: {name: pbft}"),
        "majority": Setting("protocol: {rule: majority}", ("other quorums",)),
        "quorum-size": Setting("protocol: {quorum: 4}", ("other quorums", "fixed quorum")),
        # The table cannot say that privacy with voters needs `fedavg`.
        "voters": Setting(
            "{protocol: {voters: 4}, training: {scheme: fedavg}}", ("voters", "fedavg")
        ),
    },
}
SETTINGS = {name: each for settings in CHOICES.values() for name, each in settings.items()}

_BASE = """
scenario: pairs
seed: 1
rounds: 3
hospitals: 5
signature: Ed25519
model: {kind: logistic}
training: {epochs: 2, learning_rate: 0.2, baselines: none}
faults: [{kind: crash, hospital: hospital-4, at: 300 ms, recover: 600 ms}]
"""
_POISONER = """
faults: [{kind: poison, hospital: hospital-5, attack: sign-flip, factor: 30, from_round: 2}]
"""


def scenario_text(names: tuple[str, ...], *, poisoned: bool = False) -> str:
    """The scenario of some settings. It needs the files of `write_inputs` beside it."""
    tree = {}
    for text in (_BASE, *(SETTINGS[name].text for name in names), _POISONER * poisoned):
        tree = merge(tree, yaml.safe_load(text) or {})
    return yaml.safe_dump(tree)


def merge(old, new):
    """Add the keys of one scenario to those of another; lists are joined."""
    if isinstance(old, list):
        return old + new
    if not isinstance(old, dict) or "kind" in new:  # a model is replaced as a whole
        return new
    return old | {key: merge(old.get(key), value) for key, value in new.items()}


_CODE = {
    "committee.py": """
def score(updates, patients, round):
    features, targets = patients
    return [-round.loss(round.predict(features, update), targets) for update in updates]

def combine(updates, faulty, round):
    best = round.scores.median(0).values.argsort(descending=True, stable=True)[:3]
    round.invite(trainers=[round.authors[row] for row in best])
    return updates[best].mean(0)
""",
    "task.py": """
class Task:
    def output_shape(self, targets):
        return (1,)

    def loss(self, outputs, targets):
        return (outputs - targets).abs().mean()
""",
    "net.py": """
from torch import nn

def Plain(input_shape, classes):
    layer = nn.Linear if len(input_shape) == 1 else lambda *sizes: nn.Conv2d(*sizes, 1)
    return nn.Sequential(layer(input_shape[0], classes))

def Normalised(input_shape, classes):
    norm = nn.BatchNorm1d if len(input_shape) == 1 else nn.BatchNorm2d
    return nn.Sequential(norm(input_shape[0]), Plain(input_shape, classes))
""",
    "loop.py": """
import torch

def train(model, round):
    for inputs, targets in round.batches():
        model.zero_grad()
        round.loss(model(inputs + 0.01 * torch.randn_like(inputs)), targets).backward()
        with torch.no_grad():
            for each in model.parameters():
                each -= round.learning_rate * each.grad
""",
}


def write_inputs(folder: Path) -> None:
    """Write the code and the data of all settings: easy tasks, with two rows for each patient."""
    for name, code in _CODE.items():
        (folder / name).write_text(code)
    rng, count = np.random.default_rng(0), 500
    a, b, c, d, noise = rng.normal(size=(5, count))
    risk = (a - b + c - d) / 2 + 0.1 * noise
    outcomes = {
        "classes": {"ill": risk > 0},
        "survival": {"time": np.exp(-risk), "event": rng.random(count) < 0.8},
        "regression": {"level": risk},
        "task": {"level": risk},
        "multi-label": {"ill": risk > 0, "old": a + b > 0},
    }
    for name, outcome in outcomes.items():
        columns = {"patient": np.arange(count) // 2, "a": a, "b": b, "c": c, "d": d, **outcome}
        rows, header = np.column_stack([*columns.values()]), ",".join(columns)
        np.savetxt(folder / f"{name}.csv", rows, "%.4g", ",", header=header, comments="")
    count = 600  # with fewer images, the noise of DP-SGD can outweigh a round of training
    upper_half = np.repeat(np.uint8([1, 0]), 8).reshape(4, 4)
    masks = np.stack([np.rot90(upper_half, turns) for turns in rng.integers(4, size=count)])
    images = masks + 0.2 * rng.normal(size=masks.shape)
    np.savez(folder / "images.npz", features=images, targets=masks, patients=np.arange(count) // 2)
