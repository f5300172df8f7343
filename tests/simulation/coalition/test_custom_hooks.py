"""What custom checks, attacks and training loops can know or declare, in whole runs."""

import json

import pytest
import torch
from safetensors.torch import load, load_file

from tclearn.config.errors import DataMismatchError, ScenarioError
from tclearn.fl.models.model import as_tensors
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.loading.scenario import parse
from tclearn.reports.chain.blocks import read_blocks
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.runs.measurements.deciding_settings import describe_equal_weights
from tclearn.simulation.runs.writing.running import run
from tests.support.documents import write_files
from tests.support.own_code import allowed, written
from tests.support.places import ROOT
from tests.support.program import called

pytestmark = pytest.mark.slow

BASE = {
    "scenario": "hooks",
    "hospitals": 4,
    "rounds": 3,
    "signature": "Ed25519",
    "model": {"kind": "logistic"},
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
}
TRIGGER = {"trigger": {"mean radius": -9}, "called": "benign"}


@pytest.fixture
def scenario(tmp_path):
    def make(code, **keys):
        written(tmp_path, "mine.py", code)
        return parse(json.dumps(BASE | keys), "hooks.yaml", tmp_path)

    with allowed():
        yield make


def learned(scenario):
    return learn(scenario, bootstrap(scenario))


def poison(hospital, **keys):
    return {"kind": "poison", "hospital": hospital, "attack": "mine.py", **keys}


@pytest.mark.parametrize(
    ("verdict", "accepted"), [("before.is_candidate", 1), ("not before.is_candidate", 0)]
)
def test_a_check_can_tell_that_no_model_has_been_accepted(scenario, verdict, accepted):
    code = f"def check(model, before, patients): return {verdict}"
    outcome = learned(scenario(code, validation={"checks": ["mine.py"]}))
    assert sum(row.type is RecordType.ACCEPTED for row in outcome.rounds) == accepted


COLLUDE = "def collude(own, honest): return honest.mean(0) / len(own)"


def test_a_declared_trigger_is_measured_and_changes_neither_the_attack_nor_the_colluders(scenario):
    plain = learned(scenario(COLLUDE, faults=[poison(2), poison(3)]))
    declared = learned(scenario(COLLUDE, faults=[poison(2), poison(3, **TRIGGER)]))
    assert declared.model == plain.model
    assert plain.on_test.triggered is None
    assert declared.on_test.triggered > 0


def test_a_declared_trigger_gets_the_rate_of_the_built_in_backdoor(scenario):
    harmless = "def poison_update(update, chance, public): return update"
    declared = learned(scenario(harmless, faults=[poison(2, **TRIGGER)]))
    idle = poison(2, **TRIGGER, attack="backdoor", fraction="0 %")
    assert declared.on_test.triggers == learned(scenario("", faults=[idle])).on_test.triggers


@pytest.mark.parametrize(("given", "missing"), [("trigger", "called"), ("called", "trigger")])
def test_half_a_declaration_is_refused(scenario, given, missing):
    with pytest.raises(ScenarioError, match=f"requires '{missing}'"):
        scenario(COLLUDE, faults=[poison(2, **{given: TRIGGER[given]})])


def test_a_declared_trigger_must_fit_the_data(scenario):
    with pytest.raises(DataMismatchError, match="no feature 'age'"):
        bootstrap(scenario(COLLUDE, faults=[poison(2, trigger={"age": 3}, called="benign")]))


@pytest.mark.parametrize(
    ("code", "arguments", "built_in"),
    [
        (
            "def poison_update(update, chance, factor=1): return -factor * update",
            {"factor": 4},
            {"attack": "sign-flip", "factor": 4},
        ),
        (
            (
                "def poison_data(features, labels, chance, *, k): return k * features, labels\n"
                "def poison_update(update, chance, public): return update"
            ),
            {"k": 4},
            {"attack": "wrong-preprocessing", "factor": 4},
        ),
        (
            "def collude(own, honest, **named): return honest[named['row']]",
            {"row": 0},
            {"attack": "mimic"},
        ),
    ],
)
def test_an_attack_with_arguments_equals_the_built_in_one(scenario, code, arguments, built_in):
    custom = learned(scenario(code, validation="none", faults=[poison(2, arguments=arguments)]))
    expected = learned(scenario("", validation="none", faults=[poison(2, **built_in)]))
    assert custom.model == expected.model


@pytest.mark.parametrize("name", ["sigm", "own", "public", "chance"])
def test_an_argument_that_the_attack_does_not_take_is_refused(scenario, name):
    code = "def collude(own, honest, chance, public, sigma=1): return own"
    with pytest.raises(DataMismatchError) as caught:
        bootstrap(scenario(code, faults=[poison(2, arguments={name: 2})]))
    assert caught.value.args[0] == ("faults", 0, "arguments", name)


def test_hospitals_collude_only_if_their_arguments_are_equal(scenario, capsys):
    code = "def collude(own, honest, a=0, b=0):\n    print(len(own))\n    return own"
    for second, group_size in (({"b": 2, "a": 1}, "2"), ({"a": 1, "b": 3}, "1")):
        faults = [poison(2, arguments={"a": 1, "b": 2}), poison(3, arguments=second)]
        learned(scenario(code, faults=faults))
        assert set(capsys.readouterr().out.split()) == {group_size}


@pytest.mark.parametrize("parameters", ["chance", "z=1.5, *, chance", "public, *, chance"])
def test_colluders_get_new_random_numbers_for_each_round_and_seed(scenario, capsys, parameters):
    code = f"""
import torch
def collude(own, honest, {parameters}):
    assert isinstance(chance, torch.Generator)
    print(int(torch.randint(2**62, (), generator=chance)))
    return own
"""

    def draw(seed):
        learned(scenario(code, seed=seed, faults=[poison(2)]))
        return capsys.readouterr().out.split()

    first = draw(1)
    assert draw(1) == first
    assert len({*first, *draw(2)}) == 2 * BASE["rounds"]


@pytest.mark.parametrize("default", ["0.5", "None"])
def test_a_setting_named_chance_stays_the_users_own(scenario, capsys, default):
    code = f"def collude(own, honest, chance={default}):\n    print(chance)\n    return own"
    for arguments, seen in (({}, default), ({"chance": 0.25}, "0.25")):
        learned(scenario(code, faults=[poison(2, arguments=arguments)]))
        assert set(capsys.readouterr().out.split()) == {seen}


SKEWED = {"partition": "quantity", "alpha": 0.3}


def test_the_fedavgm_of_the_guide_without_momentum_is_fedavg(scenario, tmp_path):
    write_files(ROOT / "docs" / "extending.md", tmp_path)
    keys = {"data": SKEWED, "validation": "none"}
    rule = {"rules": ["fedavgm.py"], "declared_faulty": 0, "arguments": {"beta": 0}}
    plain, weighted, mean, equal = (
        scenario("", **keys, combination=combination)
        for combination in (
            "none",
            rule,
            {"rules": ["mean"]},
            {"rules": ["mean"], "declared_faulty": 1},
        )
    )

    def flatten(each):
        tensors = load(learned(each).model)
        return torch.cat([tensors[name].flatten() for name in sorted(load(learned(plain).model))])

    assert torch.allclose(flatten(weighted), flatten(plain), atol=1e-6)
    assert torch.equal(flatten(mean), flatten(plain))
    assert not torch.allclose(flatten(equal), flatten(plain), atol=1e-3)
    cohort = bootstrap(plain).cohort
    assert describe_equal_weights(equal, cohort)
    assert not describe_equal_weights(weighted, cohort)
    assert not describe_equal_weights(mean, cohort)


def test_no_warning_of_equal_weights_depends_on_how_a_rule_is_written(scenario):
    code = "def combine(updates, faulty, round): return getattr(round, 'row_counts') @ updates"
    weighted = scenario(code, data=SKEWED, combination={"rules": ["mine.py"]})
    assert not describe_equal_weights(weighted, bootstrap(weighted).cohort)


KEEPS_COUNTS = """
def combine(updates, faulty, round):
    round.state["counts"] = round.row_counts
    return updates.mean(0)
"""


@pytest.mark.parametrize("arrivals", [{}, {"arrivals": {"rounds_per_year": 1, "first": "30 %"}}])
def test_a_rule_gets_the_row_counts_of_the_ledger(scenario, tmp_path, arrivals):
    data = {"source": "low-dose", "partition": "quantity", "alpha": 5, **arrivals}
    keys = {"data": data, "validation": "none", "combination": {"rules": ["mine.py"]}}
    result = run(scenario(KEEPS_COUNTS, **keys), tmp_path / "run")
    assert result.summary["weights"] == "equal"  # as for every `combination`
    bodies = [each.block.core.body for each in read_blocks(tmp_path / "run/ledger/hospital-1")]
    *_, last = (body for body in bodies if isinstance(body, ModelCandidate))
    stated = [entry.sample_count for entry in last.updates]
    (counts,) = (
        tensor
        for name, tensor in load(learned(scenario(KEEPS_COUNTS, **keys)).model).items()
        if name.endswith("counts")
    )
    assert counts.tolist() == stated
    assert all(count % 10 == 0 for count in stated) == bool(arrivals)


READS_G = """
def train(model, round):
    inputs, targets = round.global_set
    round.state[f"inputs {round.number}"] = inputs.clone()
    round.state[f"targets {round.number}"] = targets
    round.loss(model(inputs), targets).backward()
    for parameter in model.parameters():
        parameter.data -= 0.1 * parameter.grad
    inputs.zero_()  # it is a copy
"""


@pytest.mark.parametrize("scheme", ["fedavg", "sequential"])
def test_a_loop_reads_the_g_of_each_round_and_an_audit_repeats_it(scenario, scheme, tmp_path):
    data = {"source": "low-dose", "arrivals": {"rounds_per_year": 1, "first": "30 %"}}
    growing = scenario(READS_G, rounds=6, data=data, training={"scheme": scheme, "loop": "mine.py"})
    run(growing, tmp_path / "run")
    assert called("audit", tmp_path / "run", "--level", "L5", "--allow-code")[0] == 0

    seen = {}
    for file in (tmp_path / "run").glob("hospitals/*/loop-state.safetensors"):
        seen |= load_file(file)
    coalition = bootstrap(growing)
    inputs, targets = as_tensors(coalition.plan.model, coalition.first_cohort.global_set)
    assert torch.equal(seen["inputs 1"], inputs)
    assert torch.equal(seen["targets 1"], targets)
    assert len(inputs) < len(seen["inputs 6"])
