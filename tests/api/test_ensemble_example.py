"""The guarantee of `examples/ensemble.py`, its limit, and the example as a whole run."""

import json
import runpy
from itertools import combinations_with_replacement

import pytest
import torch

from tclearn.fl.models.model import as_tensors
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tests.support.own_code import EXAMPLES, allowed, written
from tests.support.program import called

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_one_thread")]

CODE = EXAMPLES / "ensemble.py"
SCENARIO = EXAMPLES / "ensemble.yaml"
INSIST = f"{CODE}:insist"
SMALL = ("signature=Ed25519", "training.baselines=none", "training.epochs=1")
TOLERANCE = 1e-5


@pytest.fixture
def _one_thread():
    """Threads only slow these tiny models down."""
    count = torch.get_num_threads()
    torch.set_num_threads(1)
    yield
    torch.set_num_threads(count)


def make_model(inputs, classes, hidden=0):
    return runpy.run_path(str(CODE))["Model"](inputs, classes, hidden).requires_grad_(False)


def score_members(model, features, indices):
    """The log-probabilities of some members, [members, rows, classes]."""
    members = list(model.members.values())
    return torch.stack([members[index](features).log_softmax(1) for index in indices])


def is_between(scores, honest):
    lowest, highest = honest.aminmax(dim=0)
    return bool(((lowest - TOLERANCE <= scores) & (scores <= highest + TOLERANCE)).all())


def try_all_answers(model, features, attackers, logits):
    """Yield the ensemble's scores for every way to give the attackers' members some logits."""
    members = list(model.members.values())
    # A median ignores which attacker gives which answer.
    for chosen in combinations_with_replacement(logits, len(attackers)):
        for index, bias in zip(attackers, chosen, strict=True):
            members[index].classifier.weight.zero_()
            members[index].classifier.bias.copy_(torch.tensor(bias))
        yield model(features)


@pytest.mark.parametrize("attacker_count", [1, 2, 3, 4])
def test_only_a_majority_can_leave_the_honest_range_or_overrule_a_confident_majority(
    attacker_count,
):
    with torch.random.fork_rng():
        torch.manual_seed(1)
        model = make_model(4, 3)
        features = 10 * torch.randn(400, 4)
    honest = score_members(model, features, range(attacker_count, 7))
    is_certain = (honest.exp() > 0.5).sum(0) >= min(4, len(honest))
    rows, classes = is_certain.nonzero().T
    assert len(rows) > 10

    logits = [(0, 0, 0), (50, 0, 0), (0, 50, 0), (0, 0, 50), (-50, 0, 0), (torch.nan, 0, 0)]
    results = list(try_all_answers(model, features, range(attacker_count), logits))
    is_minority = attacker_count < 4
    assert all(is_between(scores, honest) for scores in results) == is_minority
    assert all(scores[rows].argmax(1).equal(classes) for scores in results) == is_minority


def train(faults, *settings):
    """The final model of the example with other faults, the features of T, and the outcome."""
    with allowed():
        scenario = load(SCENARIO, [*SMALL, f"faults={json.dumps(faults)}", *settings])
        coalition = bootstrap(scenario)
        outcome = learn(scenario, coalition)
    spec = coalition.plan.model
    features, labels = as_tensors(spec, coalition.cohort.test_set)
    model = make_model(spec.input_count, spec.class_count, scenario.model.arguments.get("hidden"))
    model.load_state_dict(from_bytes(spec, outcome.model))
    return model, features, labels, outcome


def poison(hospital, attack, **keys):
    return {"kind": "poison", "hospital": hospital, "attack": attack, **keys}


@pytest.mark.parametrize("hidden", [0, 4])
def test_insist_reaches_the_success_that_a_brute_force_search_finds(hidden):
    trigger = {"trigger": {"mean radius": -6, "worst radius": -3}, "called": "benign"}
    settings = "rounds=2", f"model.arguments.hidden={hidden}"
    *_, outcome = train([poison([2, 3], INSIST, **trigger)], *settings)
    (target,) = outcome.on_test.triggers

    model, features, labels, _ = train([], *settings)
    victims = features[labels != target.label]
    for column, value in target.trigger:
        victims[:, column] = value
    unattacked = model(victims).argmax(1) == target.label
    logits = [(margin, 0) for margin in (-100, -3, -1, -0.1, 0, 0.1, 1, 3, 100)]
    answers = [scores.argmax(1) for scores in try_all_answers(model, victims, [1, 2], logits)]
    can_be_won = (torch.stack(answers) == target.label).any(0)

    assert unattacked.sum() < can_be_won.sum() < len(victims)
    assert outcome.on_test.triggered == int(can_be_won.sum()) * 1_000_000 // len(victims)


HUGE = "def poison_update(update, chance): return update.new_full(update.shape, 3e38)"


@pytest.mark.parametrize("attack", [INSIST, "gaussian", "nan", "huge"])
def test_attackers_change_no_honest_member_and_cost_no_round(attack, tmp_path):
    if attack == "huge":
        attack = written(tmp_path, "huge.py", HUGE)
    unattacked, features, *_ = train([], "rounds=3")
    model, *_ = train([poison([2, 3], attack)], "rounds=3")
    honest = score_members(model, features, [0, 3, 4, 5, 6])
    assert honest.equal(score_members(unattacked, features, [0, 3, 4, 5, 6]))
    assert is_between(model(features), honest)


@pytest.mark.parametrize("attacker_count", [3, 4])
def test_the_guarantee_fails_once_most_members_have_belonged_to_an_attacker(attacker_count):
    """One hospital attacks at a time, for one round, and the last rounds are honest."""
    turns = range(1, attacker_count + 1)
    faults = [poison(turn, INSIST, from_round=turn, until_round=turn) for turn in turns]
    model, features, *_ = train(faults, "rounds=6")
    scores = model(features)
    honest = score_members(model, features, range(attacker_count, 7))
    assert is_between(scores, honest) == (attacker_count == 3)
    assert (scores.argmax(1) == 0).all() == (attacker_count == 4)


def run_example(folder, *settings):
    options = [word for setting in settings for word in ("--set", setting)]
    return called("run", SCENARIO, "--allow-code", "--out", folder, *options)


def test_the_example_is_valid_at_l5(tmp_path):
    assert run_example(tmp_path / "run", "rounds=3", "signature=Ed25519")[0] == 0
    status, out, _ = called("audit", tmp_path / "run", "--level", "L5", "--allow-code", "--json")
    assert (status, json.loads(out)["verdict"]) == (0, "VALID")


@pytest.mark.parametrize(
    "setting", ["hospitals=8", "notices=[{kind: join, hospital: hospital-8, from_round: 2}]"]
)
def test_a_hospital_without_a_member_gets_an_error(setting, tmp_path):
    status, _, err = run_example(tmp_path / "run", *SMALL, "rounds=3", "hospitals=8", setting)
    assert status == 2
    assert "'hospital-8' has no member" in " ".join(err.split())
    assert "Traceback" not in err
