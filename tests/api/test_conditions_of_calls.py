"""A call from Python, and each replication of a study, has the conditions of a command."""

import pickle
import random
import runpy
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch

import tclearn
from tclearn.analysis.quorums.inputs import load_trust_graph
from tclearn.cli.libraries import _try_imports
from tclearn.config.overrides.python_overrides import to_cli_settings
from tclearn.config.user_code.plugins import load_plugin
from tclearn.fl.models.generators import read_generators, seeded
from tclearn.loading.own_task import OwnTask
from tclearn.simulation.coalition.learning.plugins import load_attacks
from tclearn.simulation.runs.writing import starting
from tclearn.studies.definition import source as studies
from tclearn.studies.definition.plan import plan
from tclearn.studies.execution.cell import replications
from tests.support.own_code import allowed, written
from tests.support.places import ROOT
from tests.support.program import called

pytestmark = pytest.mark.slow

SMALL = {
    "hospitals": 4,
    "rounds": 2,
    "model": "logistic",
    "signature": "Ed25519",
    "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
    "validation": {"checks": []},
}

NOISY = """
import numpy as np
import torch

def draw(where):
    value = np.random.laplace() + np.random.default_rng(None).random()
    print(where, value)
    return value / 100

AT_TOP = np.random.laplace() * torch.rand(1).item()

def Model(inputs, classes):
    model = torch.nn.Linear(inputs, classes)
    model.bias.data += np.random.laplace() + AT_TOP
    return model

def poison_data(features, labels, chance):
    return features + draw("poison_data"), labels

def poison_update(update, chance):
    return update + draw("poison_update") * torch.rand_like(update)

def collude(own, honest):
    return own + draw("collude")

def combine(updates, faulty):
    return updates.mean(0) + draw("combine")

def lie(statement, receiver, values):
    return statement if draw("lie") > 0 else None
"""


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("name", "settings"),
    [
        *(
            (name, {"faults": [{"kind": "poison", "hospital": 4, "attack": f"noisy.py:{name}"}]})
            for name in ("poison_data", "poison_update", "collude")
        ),
        ("combine", {"combination.rules": ["noisy.py"], "model": "noisy.py"}),
        ("lie", {"faults": [{"kind": "noisy.py", "hospital": 4}]}),
    ],
)
def test_global_randomness_follows_from_the_seed(tmp_path, capsys, name, settings):
    written(tmp_path, "noisy.py", NOISY)
    draws = []
    for seed in (1, 2):
        with seeded(seed):
            before = read_generators()
            run = tclearn.run(SMALL, settings=settings, seed=seed, allow_code=True, workers=1)
            assert read_generators() == before
        draws.append(set(capsys.readouterr().out.splitlines()))
    assert {line.split()[0] for line in draws[0]} == {name}
    assert len(draws[0]) > 1
    assert draws[0].isdisjoint(draws[1])
    assert tclearn.audit(run, level="L5", allow_code=True, workers=1)


def test_a_random_loss_draws_anew_only_for_a_caller_that_seeds(tmp_path):
    code = """
    import torch
    class Task:
        def output_shape(self, targets):
            return (1,)
        def loss(self, outputs, targets):
            return outputs.mean() * torch.rand(())
    """
    batch = torch.ones(2, 1, requires_grad=True), torch.ones(2, 1)
    with allowed(), seeded(1):
        task = OwnTask(written(tmp_path, "task.py", code))
        first = task.loss(*batch)
        assert task.unseeded_loss(*batch) != task.unseeded_loss(*batch)
        assert task.loss(*batch) == first


def test_a_file_without_a_name_gives_all_its_attacks(tmp_path):
    with allowed():
        assert len(load_attacks(written(tmp_path, "noisy.py", NOISY))) == 3


def test_the_guarded_random_is_a_class(tmp_path):
    code = """
    from random import Random
    def make(rng: Random | None = None):
        return rng if isinstance(rng, Random) else Random(3)
    class Dice(Random): ...
    assert isinstance(Dice(3), Dice) and not isinstance(Random(3), Dice)
    def forget():
        return Random()
    """
    file = written(tmp_path, "mine.py", code)
    with allowed():
        restored = pickle.loads(pickle.dumps(load_plugin(file, "make")()))  # noqa: S301 (our own)
        assert restored.random() == random.Random(3).random()
        with pytest.raises(tclearn.ScenarioError, match="without a seed"):
            load_plugin(file, "forget")()


@pytest.mark.parametrize(
    "call", ["RandomState()", "RandomState(seed=None)", "PCG64()", "SeedSequence(None)"]
)
def test_a_generator_without_a_seed_follows_the_global_one(tmp_path, call):
    code = f"""
    import numpy as np
    def make():
        made = np.random.{call}
        assert isinstance(made, np.random.{call.partition("(")[0]})
        return made
    """
    states = []
    for seed in (1, 1, 2):
        with allowed(), seeded(seed):
            states.append(pickle.dumps(load_plugin(written(tmp_path, "mine.py", code), "make")()))
    assert states[0] == states[1] != states[2]


@pytest.mark.parametrize(("call", "warns"), [("laplace()", True), ("default_rng(0)", False)])
def test_explore_warns_of_a_protocol_with_global_randomness(call, warns):
    drawing = f"""
import numpy as np
class Drawing(Protocol):
    def __init__(self, me):
        super().__init__(me)
        np.random.{call}
"""
    Path("mine.py").write_text((ROOT / "examples/vote.py").read_text("utf-8") + drawing, "utf-8")
    Path("x.yaml").write_text("scenario: x\nhospitals: 4\nprotocol: mine.py:Drawing", "utf-8")
    status, _, said = called("explore", "x.yaml", "--limit", "2", "--allow-code")
    assert (status, "global random" in said) == (3, warns)


def test_a_model_can_be_saved_after_later_calls(tmp_path):
    written(tmp_path, "layers.py", "import torch\nclass Head(torch.nn.Linear): ...")
    code = """
    import layers, torch
    class Model(torch.nn.Sequential):
        def __init__(self, inputs, classes):
            super().__init__(layers.Head(inputs, classes))
    """
    scenario = {**SMALL, "model": written(tmp_path, "mine.py", code)}
    run = tclearn.run(scenario, allow_code=True, workers=1)
    models = [run.model(height=height, allow_code=True) for height in (0, None)]
    for saved in (*models, *(model.model for model in models)):
        torch.save(saved, "model.pt")
        loaded = torch.load("model.pt", weights_only=False)
        torch.testing.assert_close([*loaded.parameters()], [*saved.parameters()])


def test_each_call_executes_a_file_once(tmp_path):
    file = written(tmp_path, "mine.py", "START = []")
    with allowed():
        load_plugin(file, "START").made.append(1)
        assert load_plugin(file, "START").made == [1]
    with allowed():
        assert load_plugin(file, "START").made == []


@pytest.mark.parametrize(
    ("fidelity", "fault"), [("learning", "kind: poison, attack"), ("protocol", "kind")]
)
def test_a_replication_does_not_depend_on_those_before_it(tmp_path, fidelity, fault):
    code = """
    import random
    RNG = random.Random(0)
    def poison_update(update, chance):
        return update * RNG.uniform(-30, 0)
    def lie(statement, receiver, values):
        return RNG.choice([statement, None])
    """
    written(tmp_path, "mine.py", code)
    text = (
        f"study: x\nfidelity: {fidelity}\nquestion: {{kind: rate, of: agreement}}\n"
        f"scenario: {{{str(SMALL)[1:-1]}, faults: [{{{fault}: mine.py, hospital: 4}}]}}"
    )
    if fidelity == "learning":
        text = text.replace("rate, of: agreement", "mean, of: test_score")
    with allowed():
        (family,) = plan(studies.parse(text, "study.yaml", tmp_path)).families
        assert replications(family.task, 0, 2).lines[1:] == replications(family.task, 1, 1).lines


def test_a_call_that_begins_during_another_gets_a_folder_of_its_own(monkeypatch):
    others = []

    def run_another(*_):  # between the choice of the folder and its first file
        monkeypatch.setattr(starting, "review_data", lambda *_: ())
        others.append(tclearn.run(SMALL))
        return ()

    monkeypatch.setattr(starting, "review_data", run_another)
    assert tclearn.run(SMALL).path != others[0].path


def test_a_refused_call_leaves_no_folder(tmp_path):
    with pytest.raises(tclearn.ScenarioError):
        tclearn.run(SMALL, settings={"rounds": 0})
    assert not list(tmp_path.iterdir())


def test_a_decorated_function_is_found_in_its_own_file(tmp_path):
    code = "import torch\n@torch.no_grad()\ndef combine(updates, faulty): ...\ndef mix(): ..."
    file = written(tmp_path, "rules.py", code)
    names = runpy.run_path(file)
    assert to_cli_settings({"rule": names["combine"]}, "run")[0].endswith('rules.py:combine"')
    with pytest.raises(tclearn.ScenarioError, match="decorator"):
        to_cli_settings({"rule": torch.no_grad()(names["mix"])}, "run")


@pytest.mark.parametrize("key", ["description", "model.arguments.prompt", "data.label"])
def test_a_text_with_a_line_break_is_not_always_code(key):
    assert to_cli_settings({key: "from here\n"}, "run") == (f'{key}="from here\\n"',)


def test_the_report_of_a_shared_fork_is_false():
    run = tclearn.run("majority-twin", settings={"training.baselines": "none"})
    report = tclearn.share(run, "copy", force=True).report
    assert (report.exit_status, bool(report)) == (1, False)


def test_quorums_takes_one_name_and_a_number_of_seconds():
    analysis = tclearn.quorums("quickstart", without="hospital-1", limit=50)
    assert repr(analysis) == repr(tclearn.quorums("quickstart", without=["hospital-1"]))


def test_groups_takes_its_argument_by_name():
    Path("x.yaml").write_text("scenario: x\nhospitals: 2\ntags: {land: {fr: [1, 2]}}", "utf-8")
    graph = load_trust_graph("x.yaml")
    assert graph.groups(attribute="land") == {"hospital-1": "fr", "hospital-2": "fr"}


@pytest.mark.parametrize("positive", [True, False])
@pytest.mark.parametrize("is_setting", [True, False])
def test_a_boolean_names_the_positive_class_of_a_frame(positive, is_setting):
    frame = pd.DataFrame({"age": np.arange(200.0) % 50, "ill": np.arange(200) % 3 == 0})
    label = {"column": "ill", "positive": positive}
    scenario = SMALL if is_setting else {**SMALL, "data": {"label": label}}
    settings = {"data.label": label} if is_setting else ()
    run = tclearn.run(scenario, data=frame, patient="each-row", settings=settings)
    assert run.model().classes[1] == str(int(positive))


def test_the_doctor_takes_no_file_of_the_working_directory_for_a_library():
    Path("simpy.py").write_text("raise RuntimeError", "utf-8")
    assert _try_imports(["simpy"]) == {}
