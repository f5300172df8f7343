"""`predict` computes each batch on one thread, so its bits do not depend on torch's threads."""

import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch
from torch import nn

import tclearn
from tclearn import system
from tclearn.datasets.prediction import threads
from tclearn.fl.models.generators import read_generators
from tclearn.fl.training.process_settings import on_one_thread, settings_restored
from tests.support.own_code import written

pytestmark = pytest.mark.slow

CALLS = []


class Stateful(nn.Module):
    """Sums 20,000 values per row, which torch would divide among threads, and keeps a value."""

    def __init__(self):
        super().__init__()
        self.wide, self.head = nn.Linear(30, 20_000), nn.Linear(20_000, 2)

    def forward(self, rows):
        CALLS.append((threading.get_ident(), torch.get_num_threads(), torch.is_grad_enabled()))
        self.hidden = self.wide(rows)
        return self.head(self.hidden.tanh()) + self.hidden.mean(1, keepdim=True)


@pytest.fixture(scope="module")
def model(tmp_path_factory):
    settings = {"rounds": 1, "faults": [], "proof": "none", "training.baselines": "none"}
    folder = tmp_path_factory.mktemp("threads") / "run"
    return tclearn.run("quickstart", folder, settings=settings, workers=1).model()


@pytest.fixture
def predict(model, monkeypatch):
    """Predicts 20 batches with a number of threads, and returns the result and the threads used."""
    monkeypatch.setattr("tclearn.datasets.prediction.pipeline._BLOCK_SIZE", 30 * 20)
    monkeypatch.setattr(threads, "_ALONE_S_MAX", 0)
    monkeypatch.setattr(system, "count_usable_processors", lambda: 3)
    rows = np.random.default_rng(0).uniform(0, 20, (400, 30))
    model.model = Stateful().eval()

    def with_threads(count):
        CALLS.clear()
        torch.set_num_threads(count)
        result = model.predict(rows)
        assert torch.get_num_threads() == count
        assert {call[1:] for call in CALLS} == {(1, False)}
        return result, {call[0] for call in CALLS}

    yield with_threads
    torch.set_num_threads(1)


def test_any_number_of_threads_gives_the_same_bits(model, predict):
    expected, used = predict(1)
    assert used == {threading.get_ident()}
    rows = torch.from_numpy(np.random.default_rng(0).uniform(0, 20, (400, 30)))
    torch.testing.assert_close(expected, model(rows).softmax(1), atol=1e-4, rtol=1e-3)
    for count in (2, 3):
        found, used = predict(count)
        assert found.equal(expected)
        assert 1 < len(used) <= 1 + count


def test_no_more_threads_compute_than_the_container_allows(predict):
    assert len(predict(16)[1] - {threading.get_ident()}) <= 3


def test_a_model_with_a_hook_or_in_training_mode_is_called_in_order(model, predict):
    sizes = []
    with model.model.head.register_forward_hook(lambda *call: sizes.append(len(call[2]))):
        assert predict(2)[1] == {threading.get_ident()}
    assert sizes == [20] * 20
    model.model.train()
    assert predict(2)[1] == {threading.get_ident()}


def test_no_patients_give_no_rows(model):
    assert model.predict(np.zeros((0, 30))).shape == (0, 2)


class Squeezing(nn.Module):
    """Fails on a single row, which a run allows."""

    def forward(self, rows):
        return rows[:, None, :2].squeeze().log_softmax(1)


@pytest.mark.parametrize("batch_rows", [1, 20])
def test_no_patient_is_left_alone_in_a_batch(model, monkeypatch, batch_rows):
    for limit in ("_BLOCK_SIZE", "_BATCH_SIZE_MAX"):
        monkeypatch.setattr(f"tclearn.datasets.prediction.pipeline.{limit}", 30 * batch_rows)
    model.model = Squeezing().eval()
    rows = torch.from_numpy(np.random.default_rng(0).uniform(0, 20, (41, 30)))
    torch.testing.assert_close(model.predict(rows), model(rows).softmax(1))


def test_overlapping_calls_leave_later_threads_their_number(request):
    request.addfinalizer(lambda: torch.set_num_threads(1))
    torch.set_num_threads(3)
    second = on_one_thread()
    with ThreadPoolExecutor(1) as server:
        with on_one_thread():
            assert server.submit(second.__enter__).result() == 3
        assert server.submit(torch.get_num_threads).result() == 1
        server.submit(second.__exit__, None, None, None).result()
    with ThreadPoolExecutor(1) as later:
        assert later.submit(torch.get_num_threads).result() == 3


RELATIVE_RATE = """
class Task:
    def output_shape(self, targets):
        return (1,)

    def loss(self, outputs, targets):
        return (outputs - targets).square().mean()

    def predict(self, outputs):
        return outputs.exp() / outputs.exp().mean()
"""


@pytest.fixture(scope="module")
def custom_model(tmp_path_factory):
    folder = tmp_path_factory.mktemp("custom")
    features = np.random.default_rng(0).normal(size=(200, 5))
    np.savez(folder / "data.npz", features=features, targets=features[:, :1] + features[:, 1:2])
    scenario = {
        "hospitals": 2,
        "rounds": 1,
        "task": written(folder, "task.py", RELATIVE_RATE),
        "data": {"source": str(folder / "data.npz"), "patient": "each-row"},
        "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    }
    return tclearn.run(scenario, folder / "run", allow_code=True, workers=1).model()


def test_a_custom_task_gets_all_outputs_at_once(custom_model, monkeypatch):
    monkeypatch.setattr("tclearn.datasets.prediction.pipeline._BLOCK_SIZE", 5 * 20)
    rows = torch.linspace(-3, 3, 400)[:, None].expand(-1, 5)
    rates = custom_model(rows).detach().double().exp()
    torch.testing.assert_close(custom_model.predict(rows), rates / rates.mean(), atol=0, rtol=1e-5)


def test_a_custom_task_leaves_the_callers_settings_alone(custom_model):
    with settings_restored():
        torch.set_deterministic_debug_mode("default")
        torch.backends.cudnn.benchmark = True
        custom_model.predict(np.zeros((3, 5)))
        assert torch.backends.cudnn.benchmark
        assert not torch.are_deterministic_algorithms_enabled()


def test_overlapping_calls_of_a_custom_task_leave_the_generators_alone(custom_model, monkeypatch):
    first_is_inside, second_is_inside, first_has_left = (threading.Event() for _ in range(3))

    def overlap(outputs):
        if first_is_inside.is_set():
            second_is_inside.set()
            first_has_left.wait()
        else:
            first_is_inside.set()
            second_is_inside.wait(0.5)  # in vain, if the calls take turns
        return outputs

    monkeypatch.setattr(custom_model._task._user_task, "predict", overlap)
    before = read_generators()
    with ThreadPoolExecutor(2) as server:
        first = server.submit(custom_model.predict, np.zeros((3, 5)))
        first.add_done_callback(lambda _: first_has_left.set())
        assert first_is_inside.wait(60)
        server.submit(custom_model.predict, np.zeros((3, 5))).result()
    assert read_generators() == before
