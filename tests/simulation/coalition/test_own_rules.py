"""A user's rule with `round` and arguments: what it gets, and what is refused."""

import json

import pytest
import torch
from safetensors.torch import load

from tclearn.config.errors import DataMismatchError
from tclearn.config.user_code.plugins import PluginError
from tclearn.fl.models.model import flatten
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.learning.setup.own_code_trial import try_own_code
from tclearn.studies.measures.of_defences import UPDATES
from tclearn.studies.measures.run_readings import RunReadings
from tests.support.own_code import EXAMPLES, allowed

pytestmark = pytest.mark.slow

BASE = {
    "scenario": "own",
    "hospitals": 5,
    "rounds": 2,
    "signature": "Ed25519",
    "model": "logistic",
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
}


@pytest.fixture
def prepare(tmp_path):
    """Do all that happens before a run begins."""

    def prepare(code="", rules=("mine.py",), arguments=None, **keys):
        (tmp_path / "mine.py").write_text(f"import numpy, torch\n{code}")
        combination = {"rules": rules, "arguments": arguments or {}}
        scenario = parse(json.dumps(BASE | keys | {"combination": combination}), "s.yaml", tmp_path)
        coalition = bootstrap(scenario)
        try_own_code(scenario, coalition.plan, coalition.cohort)
        return scenario, coalition

    with allowed():
        yield prepare


def weights_after(scenario, coalition):
    return flatten(from_bytes(coalition.plan.model, learn(scenario, coalition).model))


@pytest.mark.parametrize(
    ("code", "named"),
    [
        ("def combine(updates): pass", "too many"),
        ("def combine(updates, faulty, state): pass", "'state'"),
        ("def combine(updates, faulty, public): pass", "'public'"),
        ("def combine(updates, round): pass", "round must follow"),
        ("def combine(updates, faulty, round, /): pass", "round"),
        ("class combine: pass", "not a function"),
        ("combine = 3", "not a function"),
    ],
)
def test_a_wrong_signature_is_refused_before_the_run(prepare, code, named):
    with pytest.raises(PluginError, match=rf"mine\.py:\d: .*{named}"):
        prepare(code)


@pytest.mark.parametrize(
    "code",
    [
        "def combine(*given): return given[0].mean(0)",
        "def combine(rows, f, round=3, **rest): return rows.mean(0) * (round / 3)",
        "class Mean:\n def __call__(self, updates, f): return updates.mean(0)\ncombine = Mean()",
    ],
)
def test_the_forms_of_release_0_8_run_unchanged(prepare, code):
    found = weights_after(*prepare(code))
    expected = weights_after(*prepare(rules=["bucketing", "mean"], arguments={"size": 1}))
    assert torch.allclose(found, expected, atol=1e-6)


@pytest.mark.parametrize(("row_count", "warns"), [(2, True), (3, False)])
def test_a_mix_that_leaves_the_next_rule_too_few_rows_gets_a_warning(prepare, row_count, warns):
    code = f"def mix(updates, faulty): return updates[:{row_count}]"
    scenario, coalition = prepare(code, ["mine.py", "trimmed-mean"])
    assert bool(try_own_code(scenario, coalition.plan, coalition.cohort)) == warns


def test_each_rule_gets_the_arguments_that_it_declares(prepare):
    code = "def combine(updates, faulty, *, factor): return factor * updates[0]"
    arguments = {"radius": 0.001, "factor": 3}
    scenario, coalition = prepare(
        code, ["clip", "mine.py"], arguments, rounds=1, validation={"checks": []}
    )
    first = flatten(from_bytes(coalition.plan.model, coalition.first_model.file))
    assert float((weights_after(scenario, coalition) - first).norm()) == pytest.approx(0.003, 1e-3)


@pytest.mark.parametrize(
    ("rules", "arguments"),
    [
        (["median"], {"radius": 1}),
        (["clip", "mean"], {"radios": 1}),
        (["clip", "mean"], {"radius": 0}),
        (["centred-clipping"], {"radius": "wide"}),
        (["mine.py"], {"round": 1}),
        (["mine.py"], {"faulty": 1}),
    ],
)
def test_an_argument_that_no_rule_can_use_is_refused(prepare, rules, arguments):
    with pytest.raises(DataMismatchError) as caught:
        prepare("def combine(updates, faulty, round): return updates[0]", rules, arguments)
    assert caught.value.args[0] == ("combination", "arguments", *arguments)


def test_each_rule_has_a_state_of_its_own_and_knows_the_drawn_authors(prepare):
    code = """
def count(round, step):
    for author in round.authors:
        round.state[author] = round.state.get(author, 0) + step

def mix(updates, faulty, round):
    count(round, 1)
    return updates

def combine(updates, faulty, round):
    count(round, numpy.float64(10))
    return updates.mean(0)
"""
    training = BASE["training"] | {"fraction": "60 %"}
    keys = {"training": training, "rounds": 3, "validation": {"checks": []}}
    outcome = learn(*prepare(code, ["mine.py", "mine.py"], **keys))
    tensors = load(outcome.model)
    authors = [author for row in outcome.rounds for author in row.authors]
    assert len(authors) == 9
    for author in authors:
        counts = [float(tensors[f"~rule.own.{place}.{author}"]) for place in (0, 1)]
        assert counts == [authors.count(author), 10 * authors.count(author)]


@pytest.mark.parametrize(
    ("line", "named"),
    [
        ("round.state[1] = 0", "keys of round.state"),
        ("round.state['x' * 101] = 0", "keys of round.state"),
        ("round.state['seen'] = [1]", "list under 'seen'"),
        ("round.state['seen'] = torch.eye(2).to_sparse()", "dense"),
        ("round.state.update(dict.fromkeys(map(str, range(4096)), 0))", "4096 entries"),
        ("round.state['all'] = torch.zeros(1).expand(2**28)", "268435456 numbers"),
        ("round.report([1, 2])", "5 numbers from combine in round.report"),
        ("round.report(torch.ones(5) / 0)", "finite"),
    ],
)
def test_what_no_model_file_can_hold_is_refused_with_its_cause(prepare, line, named):
    code = f"def combine(updates, faulty, round):\n    {line}\n    return updates[0]"
    with pytest.raises(PluginError, match=rf"mine\.py:2: .*{named}"):
        learn(*prepare(code))


def test_a_rule_that_remembers_outside_its_state_is_refused(prepare):
    code = (EXAMPLES / "defences.py").read_text("utf-8").replace("round.state", "STATE")
    with pytest.raises(PluginError, match=r"use round\.state"):
        prepare(f"STATE = {{}}\n{code}", ["mine.py:foolsgold"])


def measure(outcome, *names):
    return [UPDATES[name].learning(RunReadings(outcome, len(outcome.rounds))) for name in names]


POISON = [{"kind": "poison", "hospital": 5, "attack": "sign-flip", "factor": 50}]
NAMES = "detection_rate", "poisoned_weight", "honest_dropped_rate", "false_alarm_rate"


def test_poison_that_krum_drops_is_contained_and_its_price_is_measured(prepare):
    outcome = learn(*prepare(rules=["krum"], faults=POISON, validation={"checks": []}))
    assert outcome.findings["containment"].status == "held"
    assert measure(outcome, *NAMES, "honest_left_out") == [1, 0, 3 / 4, 0, 0]


def test_poison_with_any_weight_is_not_contained(prepare):
    code = (
        "def combine(updates, faulty, round):\n round.report([1, 1, 0, 1, -1])\n return updates[0]"
    )
    outcome = learn(*prepare(code, faults=POISON, validation={"checks": []}))
    assert outcome.findings["containment"].status == "violated"
    assert measure(outcome, *NAMES) == [0, 1 / 4, 1 / 4, 0]


def test_a_false_alarm_is_any_honest_update_in_a_rejected_candidate(prepare):
    refusal = [{"kind": "bias", "hospital": [1, 2], "verdict": "reject"}]
    outcome = learn(*prepare(rules=["krum"], faults=refusal))
    assert measure(outcome, "false_alarm_rate", "honest_dropped_rate") == [1, 4 / 5]


@pytest.mark.parametrize("rules", [["mine.py"], ["mine.py", "trimmed-mean"], ["mine.py"] * 2])
def test_zeros_cost_a_rule_that_divides_by_lengths_its_rounds_but_do_not_stop_the_run(
    prepare, rules
):
    code = """
def mix(updates, faulty): return updates / updates.norm(dim=1, keepdim=True) / 10
def combine(updates, faulty): return mix(updates, faulty).mean(0)
"""
    zeros = [{"kind": "poison", "hospital": [4, 5], "attack": "zeros", "from_round": 2}]
    outcome = learn(*prepare(code, rules, faults=zeros))
    assert [row.type.value for row in outcome.rounds[:2]] == ["accepted", "rejected"]


@pytest.mark.parametrize(
    ("attack", "is_dropped"), [("inner-product", True), ("opposite-noise", False)]
)
def test_foolsgold_drops_colluders_only_while_they_look_alike(prepare, attack, is_dropped):
    code = (EXAMPLES / "defences.py").read_text("utf-8")
    faults = [{"kind": "poison", "hospital": [4, 5], "attack": attack}]
    outcome = learn(*prepare(code, ["mine.py:foolsgold"], faults=faults, validation={"checks": []}))
    (weight,) = measure(outcome, "poisoned_weight")
    assert weight == 0 if is_dropped else weight > 0.9


def test_colluders_of_a_file_each_send_their_own_row(prepare):
    code = "def collude(own, honest): return torch.eye(*own.shape) * torch.tensor([[1.], [2.]])"
    faults = [{"kind": "poison", "hospital": [4, 5], "attack": "mine.py"}]
    outcome = learn(*prepare(code, ["median"], faults=faults, rounds=1))
    assert [row.origin.norm for row in outcome.updates if row.origin.poisoned] == [1, 2]
