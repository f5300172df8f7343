"""A call computes with its own threads and algorithms, and gives the caller's back."""

import subprocess
import sys
import warnings

import pytest
import torch
from threadpoolctl import threadpool_info, threadpool_limits

import tclearn
from tclearn.osutil.library_call import library_call
from tests.support.places import ROOT
from tests.support.program import summary

MODEL = """
import torch
from threadpoolctl import ThreadpoolController

torch.set_num_threads(4)
BLAS = ThreadpoolController().select(user_api="blas")

class Model(torch.nn.Linear):
    def __init__(self, inputs, classes):
        super().__init__(inputs, classes)
        torch.set_deterministic_debug_mode("default")

    def forward(self, rows):
        assert torch.get_num_threads() == 1
        assert torch.get_deterministic_debug_mode() == 1
        assert all(each["num_threads"] == 1 for each in BLAS.info())
        return super().forward(rows)
"""


def read_settings():
    return (
        torch.get_num_threads(),
        torch.get_deterministic_debug_mode(),
        torch.get_default_dtype(),
        torch.is_grad_enabled(),
        max((e["num_threads"] for e in threadpool_info() if e["user_api"] == "blas"), default=0),
    )


@pytest.fixture
def notebook(tmp_path, monkeypatch):
    """The settings of a caller who has changed them all."""
    monkeypatch.chdir(tmp_path)
    threads, mode = torch.get_num_threads(), torch.get_deterministic_debug_mode()
    with threadpool_limits(2, "blas"), torch.inference_mode(), torch.autocast("cpu"):
        torch.set_num_threads(3)
        torch.set_deterministic_debug_mode("error")
        torch.set_default_dtype(torch.float64)
        yield read_settings()
    torch.set_num_threads(threads)
    torch.set_deterministic_debug_mode(mode)
    torch.set_default_dtype(torch.float32)


@pytest.mark.slow
def test_neither_caller_nor_model_changes_how_a_call_computes(notebook, tmp_path):
    (tmp_path / "net.py").write_text(MODEL)
    training = {"baselines": "none", "scheme": "fedavg", "steps": 1}
    scenario = {"hospitals": 2, "rounds": 1, "model": "net.py", "training": training}
    run = tclearn.run(scenario, workers=1, allow_code=True)
    assert read_settings() == notebook
    assert str(tclearn.audit(run, level="L5", workers=1, allow_code=True).judgement) == "VALID"
    assert read_settings() == notebook
    run.model()
    assert read_settings() == notebook


def test_the_outermost_call_restores_the_settings_even_if_it_fails(notebook):
    with pytest.raises(tclearn.ScenarioError):
        tclearn.run("no-such-scenario")
    assert read_settings() == notebook
    with library_call():
        own = read_settings()
        with library_call():
            pass
        assert read_settings() == own != notebook
    assert read_settings() == notebook


@pytest.mark.slow
def test_the_callers_kernels_and_device_do_not_change_the_chain(tmp_path, monkeypatch, request):
    def chain_head(name):
        model = str(ROOT / "tests/cases/inputs/caller-backend/net.py")
        training = {"baselines": "none", "scheme": "fedavg", "epochs": 1}
        scenario = {"hospitals": 2, "rounds": 1, "model": model, "training": training}
        tclearn.run(scenario, tmp_path / name, workers=1, allow_code=True)
        return summary(tmp_path / name)["chain_head"]

    plain = chain_head("plain")
    monkeypatch.setattr(torch.backends.mkldnn, "enabled", False)
    with torch.device("meta"):
        assert chain_head("in-a-block") == plain
        assert torch.zeros(1).is_meta
    request.addfinalizer(lambda: torch.set_default_device(None))
    torch.set_default_device("meta")
    assert chain_head("by-default") == plain
    assert torch.zeros(1).is_meta
    assert not torch.backends.mkldnn.enabled


def test_precision_attention_and_warnings_are_the_callers_again_after_a_call(request):
    matmul = torch.backends.mkldnn.matmul
    request.addfinalizer(lambda: setattr(matmul, "fp32_precision", "none"))
    matmul.fp32_precision = "bf16"
    warnings.resetwarnings()
    with torch.nn.attention.sdpa_kernel(torch.nn.attention.SDPBackend.MATH):
        with library_call():
            assert matmul.fp32_precision == "ieee"
            assert torch.backends.cuda.flash_sdp_enabled()
        assert not torch.backends.cuda.flash_sdp_enabled()
    assert matmul.fp32_precision == "bf16"
    assert not warnings.filters


@pytest.mark.slow
def test_a_torch_that_a_call_has_loaded_is_left_with_its_defaults():
    script = """
import sys
from tclearn.osutil.library_call import library_call
with library_call():
    assert "torch" not in sys.modules
    from tclearn.fl.training.numerics import pin, torch
    threads = torch.get_num_threads()
    pin()
    assert torch.are_deterministic_algorithms_enabled()
assert (torch.get_num_threads(), torch.get_deterministic_debug_mode()) == (threads, 0)
"""
    subprocess.run([sys.executable, "-c", script], check=True)
