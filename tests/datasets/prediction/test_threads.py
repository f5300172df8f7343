"""`predict` computes each batch on one thread, so its bits do not depend on torch's threads."""

import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch
from torch import nn

import tclearn
from tclearn.datasets.prediction import threads
from tclearn.fl.training.process_settings import on_one_thread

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
