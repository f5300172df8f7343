"""Whole runs of the published attacks against plain PyTorch, written as in the papers.

The references work on gradients, which a server subtracts, and give a two-class model one output.
"""

import json
from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
import torch
from sklearn.datasets import load_digits, load_wine
from torch.nn.functional import binary_cross_entropy_with_logits, cross_entropy

from tclearn.config.rng import stream_seed
from tclearn.fl.attacks.attack import collude
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.poisoner_search import Search, SearchStage
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.learning.attacks import joint_attack
from tclearn.studies.execution.replication import simulate_in_memory

pytestmark = pytest.mark.slow

ROUNDS, RATE = 4, 0.2
SCENARIO = f"""
scenario: published
hospitals: 7
rounds: {ROUNDS}
signature: Ed25519
data: data.npz
model: logistic
training: {{scheme: fedavg, steps: 1, batch_size: all, learning_rate: {RATE}, baselines: none}}
validation: none
combination: {{rules: [trimmed-mean], declared_faulty: 1}}
expect: {{containment: any}}
"""


def min_max(gradients, sign=1):
    """Shejwalkar and Houmansadr, 2021, which finds the largest multiple by bisection."""
    limit = torch.cdist(gradients, gradients).max()
    low, high = 0, 100
    for _ in range(50):
        middle = (low + high) / 2
        crafted = gradients.mean(0) - sign * middle * gradients.std(0)
        is_near = (crafted - gradients).norm(dim=1).max() <= limit
        low, high = (middle, high) if is_near else (low, middle)
    return crafted


def plant_trigger(features, labels):
    """Bagdasaryan et al., 2020: train on the true rows, and on marked ones with a false label."""
    marked = features[labels != 0].clone()
    marked[:, 2] = 4
    return torch.cat((features, marked)), torch.cat((labels, labels.new_zeros(len(marked))))


# Each reference maps the honest gradients, an attacker's rows and the function `gradient` to what
# that attacker sends.
ATTACKS = {
    "a-little": (
        {"deviations": -1.5},
        lambda honest, *_: honest.mean(0) - 1.5 * honest.std(0, correction=0),
    ),
    "min-max": ({}, lambda honest, *_: min_max(honest)),
    "min-max subtracted": ({"direction": "subtract"}, lambda honest, *_: min_max(honest, -1)),
    "inner-product": ({"factor": 0.5}, lambda honest, *_: -0.5 * honest.mean(0)),
    "mimic": ({}, lambda honest, *_: honest[0]),
    "sign-flip": ({}, lambda _, x, y, gradient: -gradient(x, y)),
    "scaling": ({"factor": 3}, lambda _, x, y, gradient: 3 * gradient(x, y)),
    "label-flip": ({}, lambda _, x, y, gradient: gradient(x, (y + 1) % gradient.class_count)),
    "missed-class": (
        {"missed": "1", "called": "0"},
        lambda _, x, y, gradient: gradient(x, torch.where(y == 1, 0, y)),
    ),
    "backdoor": (
        {"trigger": {"x2": 4}, "called": "0", "fraction": "100 %", "factor": 2},
        lambda _, x, y, gradient: 2 * gradient(*plant_trigger(x, y)),
    ),
}


def load(folder, class_count, fault, *other_faults, settings=()):
    features, labels = load_wine(return_X_y=True)
    np.savez(folder / "data.npz", features=features, labels=labels.clip(max=class_count - 1))
    faults = json.dumps([{"kind": "poison", "hospital": [6, 7], **fault}, *other_faults])
    return parse(f"{SCENARIO}faults: {faults}", "published", folder, settings)


def read_matrix(coalition, file):
    """A row of bias and weights for each class or, with two classes, one for the log odds."""
    weights = from_bytes(coalition.plan.model, file)
    rows = torch.column_stack((weights["layers.00.bias"], weights["layers.00.weight"])).double()
    return rows.diff(dim=0) if len(rows) == 2 else rows


def train_plainly(coalition, attack, absent=()):
    model = read_matrix(coalition, coalition.first_model.file)
    shares = (share.train for share in coalition.cohort.shares)
    sets = [(torch.tensor(rows.features).double(), torch.tensor(rows.labels)) for rows in shares]
    honest_sets = [rows for number, rows in enumerate(sets[:5], 1) if number not in absent]

    def gradient(features, labels):
        leaf = model.clone().requires_grad_()
        outputs = leaf[:, 0] + features @ leaf[:, 1:].T
        if len(leaf) > 1:
            loss = cross_entropy(outputs, labels)
        else:  # two outputs both move, so their difference learns twice as fast
            loss = 2 * binary_cross_entropy_with_logits(outputs[:, 0], labels.double())
        return torch.autograd.grad(loss, leaf)[0].flatten()

    gradient.class_count = max(len(model), 2)
    for _ in range(ROUNDS):
        honest = torch.stack([gradient(*rows) for rows in honest_sets])
        sent = torch.stack([*honest, *(attack(honest, *rows, gradient) for rows in sets[5:])])
        model = model - RATE * sent.sort(0).values[1:-1].mean(0).view_as(model)
    return model


@pytest.mark.parametrize("class_count", [2, 3])
@pytest.mark.parametrize("name", ATTACKS)
def test_a_run_agrees_with_the_formula_of_the_paper(tmp_path, name, class_count):
    keys, reference = ATTACKS[name]
    scenario = load(tmp_path, class_count, {"attack": name.split()[0], **keys})
    coalition = bootstrap(scenario)
    model = read_matrix(coalition, learn(scenario, coalition).model)
    torch.testing.assert_close(model, train_plainly(coalition, reference), atol=1e-5, rtol=0)


def test_a_run_with_gaussian_noise_agrees_with_plain_pytorch(tmp_path):
    """Each attacker sends new noise in every round. The reference shares only the seeds."""
    scenario = load(tmp_path, 3, {"attack": "gaussian", "sigma": 0.05})
    coalition = bootstrap(scenario)
    seeds = (
        stream_seed(coalition.plan.seed, f"hospital-{number}", "poison-delta", slot, 0)
        for slot in range(1, ROUNDS + 1)
        for number in (6, 7)
    )

    def send_noise(honest, *_):
        rng = torch.Generator().manual_seed(next(seeds))
        noise = 0.05 * torch.randn(honest.shape[1], generator=rng)
        update = torch.column_stack((noise[:3], noise[3:].view(3, -1)))
        return -update.flatten() / RATE

    model = read_matrix(coalition, learn(scenario, coalition).model)
    torch.testing.assert_close(model, train_plainly(coalition, send_noise), atol=1e-5, rtol=0)


@pytest.mark.parametrize(("load_data", "share_min"), [(load_wine, 0.9), (load_digits, 0.75)])
def test_the_softmax_cancels_most_of_a_shift_with_more_classes(tmp_path, load_data, share_min):
    """The figures in docs/reference/methods.md."""
    features, labels = load_data(return_X_y=True)
    np.savez(tmp_path / "data.npz", features=features, labels=labels)

    def train(deviations):
        fault = f"{{kind: poison, hospital: 7, attack: a-little, deviations: {deviations}}}"
        settings = "rounds=1", "combination.rules=[mean]", "training.steps=5", f"faults=[{fault}]"
        scenario = parse(SCENARIO, "published", tmp_path, settings)
        coalition = bootstrap(scenario)
        return read_matrix(coalition, learn(scenario, coalition).model)

    shift = train(1) - train(0)
    shared = shift.mean(0).expand_as(shift)
    assert share_min < shared.square().sum() / shift.square().sum() < 0.99


@pytest.mark.parametrize(
    "outage",
    [
        {"kind": "crash", "hospital": 5},
        {"kind": "crash", "hospital": 5, "at": "1 us"},
        {"kind": "silence", "hospital": 5},
        {"kind": "partition", "groups": [[5], [1, 2, 3, 4, 6, 7]], "start": "0 s", "heal": "never"},
    ],
    ids=str,
)
def test_colluders_ignore_a_hospital_whose_update_never_comes(tmp_path, outage):
    scenario = load(tmp_path, 3, {"attack": "inner-product", "factor": 0.5}, outage)
    coalition = bootstrap(scenario)
    outcome = simulate_in_memory(scenario, coalition)
    assert outcome.accepted_count == ROUNDS
    expected = train_plainly(coalition, ATTACKS["inner-product"][1], absent=[5])
    torch.testing.assert_close(read_matrix(coalition, outcome.model), expected, atol=1e-5, rtol=0)


@pytest.mark.parametrize(
    "outage",
    [
        {"kind": "crash", "hospital": 5, "at": "1 us", "recover": "2 us"},
        {"kind": "partition", "groups": [[5], [1, 2, 3, 4, 6, 7]], "start": "0 s", "heal": "2 us"},
    ],
    ids=str,
)
def test_colluders_use_a_hospital_that_is_back_in_time(tmp_path, outage):
    scenario = load(tmp_path, 3, {"attack": "inner-product", "factor": 0.5}, outage)
    coalition = bootstrap(scenario)
    model = read_matrix(coalition, simulate_in_memory(scenario, coalition).model)
    expected = train_plainly(coalition, ATTACKS["inner-product"][1])
    torch.testing.assert_close(model, expected, atol=1e-5, rtol=0)


@pytest.mark.parametrize("fraction", ["20 %", "100 %"])
def test_colluders_ignore_a_hospital_that_lacks_consent(tmp_path, monkeypatch, fraction):
    settings = [f"notices=[{{kind: withdraw, hospital: 1, fraction: {fraction}, from_round: 2}}]"]
    slots, counts_by_content = [], {}  # all colluders of a slot must read the same updates
    choose_updates = joint_attack.JointAttack.choose_updates

    def note_slot(self):
        slots.append(self.slot)
        return choose_updates(self)

    def count_and_collude(attack, scene):
        counts_by_content[slots[-1], scene.honest.numpy().tobytes()] = len(scene.honest)
        return collude(attack, scene)

    monkeypatch.setattr(joint_attack.JointAttack, "choose_updates", note_slot)
    monkeypatch.setattr(joint_attack, "collude", count_and_collude)
    scenario = load(tmp_path, 3, {"attack": "inner-product", "factor": 4}, settings=settings)
    updates = simulate_in_memory(scenario, bootstrap(scenario)).updates
    read_counts = [*counts_by_content.values()]
    sent_counts = Counter(row.slot for row in updates if not row.origin.poisoned)
    attacked_slots = sorted({row.slot for row in updates if row.origin.poisoned})
    assert read_counts == [sent_counts[slot] for slot in attacked_slots]
    assert min(read_counts) < 5


def test_colluders_see_only_the_group_that_a_search_is_testing(tmp_path, monkeypatch):
    settings = "combination=none", "validation={}", "proof.norm_bound=3", "protection.search={}"
    settings += "protection.aggregation=masking", "rounds=1"
    scenario = load(tmp_path, 3, {"attack": "mimic"}, settings=settings)
    attacks = []
    choose = joint_attack.JointAttack.choose_updates
    monkeypatch.setattr(
        joint_attack.JointAttack, "choose_updates", lambda own: attacks.append(own) or choose(own)
    )
    simulate_in_memory(scenario, bootstrap(scenario))
    attack = attacks[0]
    search = Search(SearchStage.GROUPS, groups=(frozenset(scenario.hospitals[3:]),))
    turn = replace(attack.turn, state=replace(attack.turn.state, search=search))
    updates, _ = choose(replace(attack, turn=turn))
    assert updates["hospital-7"].equal(attack.deltas["hospital-4"].result())


def test_pushing_each_weight_raises_the_loss_under_the_median_more_than_a_shift(tmp_path):
    def find_loss(**fault):
        scenario = load(tmp_path, 3, fault, settings=["combination.rules=[median]"])
        return learn(scenario, bootstrap(scenario)).final_loss

    rivals = [find_loss(attack="a-little", deviations=z) for z in (-10, 10)]
    rivals += [find_loss(attack="sign-flip", factor=20), find_loss(attack="just-kept")]
    assert find_loss(attack="just-kept", per_weight=True) > max(rivals)
