"""Runs on a GPU: on an imitated one, and on a real one if there is any."""

import json
from contextlib import nullcontext

import pytest
import torch

import tclearn
from tclearn.errors import Error, is_out_of_memory
from tclearn.fl.models import devices, model_cache
from tclearn.fl.tasks import TASKS
from tclearn.fl.training.process_settings import borrowed_settings, settings_restored
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.studies.scheduling.engine import limit_workers
from tests.support.auditors import audit
from tests.support.imitated_gpu import GPU, imitated_gpu
from tests.support.interruption import resume, run_with_copy
from tests.support.own_code import allowed, written

pytestmark = pytest.mark.slow

MODEL = """
from torch import nn

class Model(nn.Module):
    def __init__(self, inputs, classes):
        super().__init__()
        self.frozen = nn.Linear(inputs, 2000).requires_grad_(False)
        self.head = nn.Sequential(nn.Linear(2000, 2), nn.BatchNorm1d(2), nn.Linear(2, classes))

    def forward(self, x):
        return self.head(self.frozen(x))
"""
PLACED_MODEL = """
from torch import nn

class Model(nn.Linear):
    def __init__(self, inputs, classes):
        super().__init__(inputs, classes, device="cuda")

    def forward(self, x):
        return super().forward({inputs})
"""
LOOP = """
import torch

def train(model, round):
    {prelude}
    for x, y in round.batches():
        model.zero_grad()
        round.loss(model(x.{move}), y.{move}).backward()
        with torch.no_grad():
            for value in model.parameters():
                if value.grad is not None:
                    value -= 0.01 * value.grad
"""
CHECKED_MODEL = """
import torch
from torch._inductor import config

class Model(torch.nn.Linear):
    def __init__(self, inputs, classes):
        super().__init__(inputs, classes)

    def forward(self, x):
        assert torch.backends.cuda.flash_sdp_enabled() == x.is_cpu
        assert config.deterministic != x.is_cpu
        return super().forward(x)
"""
SMALL = {
    "scenario": "devices",
    "hospitals": 4,
    "rounds": 2,
    "signature": "Ed25519",
    "model": "logistic",
    "expect": {"learning": "any"},
}
TRAINING = {"scheme": "fedavg", "epochs": 1, "baselines": "none"}


@pytest.fixture(params=["imitated", "real"])
def gpu(request):
    """The name of a device, and a context in which it exists."""
    if request.param == "imitated":
        return GPU, imitated_gpu
    if not torch.cuda.is_available():
        pytest.skip("needs a GPU")
    return "cuda", nullcontext


def play(out, device, training=None, **keys):
    scenario = SMALL | keys | {"training": TRAINING | {"device": device} | (training or {})}
    return tclearn.run(scenario, out, allow_code=True, workers=1)


def module(folder, code=MODEL):
    return {"kind": "module", "file": written(folder, "model.py", code)}


@pytest.mark.parametrize(
    ("is_module", "training", "keys"),
    [
        (False, {"class_weights": "balanced", "prox": 0.1}, {"admission": {}}),
        (True, {"momentum": 0.5, "weight_decay": 0.01}, {"selection": {}}),
        (
            True,
            {"optimizer": "adam"},
            {"faults": [{"kind": "poison", "hospital": 1, "attack": "just-kept"}], "selection": {}},
        ),
    ],
)
def test_a_run_on_a_gpu_is_reproduced_there(gpu, tmp_path, is_module, training, keys):
    device, exists = gpu
    model = {"model": module(tmp_path)} if is_module else {}
    with exists():
        play(tmp_path / "run", device, training, **keys, **model)
        status, report = audit(tmp_path / "run", "--level", "L5", "--allow-code", "--workers", "1")
    assert (status, report["findings"]) == (0, [])


def test_the_gpu_scores_and_gets_neither_batches_nor_the_backbone_again(tmp_path, monkeypatch):
    def count(name, training=None, **keys):
        with imitated_gpu() as gpu:
            play(tmp_path / name, GPU, training, model=module(tmp_path), **keys)
        return gpu.counts

    few = count("few", {"batch_size": 32})
    many = count("many", {"batch_size": 4})
    assert many["products"] > few["products"]
    assert (many["transfers"], many["waits"]) == (few["transfers"], few["waits"])
    backbone_bytes = 4 * 30 * 2000
    longer = count("longer", {"batch_size": 32}, rounds=3)
    assert longer["bytes"] - few["bytes"] < backbone_bytes
    in_small_batches = count("scored", {"batch_size": 32}, validation={"batch_size": 4})
    assert in_small_batches["products"] > few["products"]
    assert in_small_batches["waits"] == few["waits"]


def test_sets_that_do_not_fit_the_gpu_give_the_same_models(gpu, tmp_path, monkeypatch):
    device, exists = gpu
    with exists():
        resident = play(tmp_path / "resident", device)
        monkeypatch.setattr(devices, "_RESIDENT_BYTES_MAX", 0)
        monkeypatch.setattr(devices, "_TRANSFER_BYTES_MAX", 5000)
        sent = play(tmp_path / "sent", device)
    assert sent.summary["chain_head"] == resident.summary["chain_head"]


def test_weights_that_are_drawn_on_the_gpu_follow_the_seed(gpu, tmp_path):
    model = module(tmp_path, PLACED_MODEL.format(inputs="x"))
    with gpu[1]():  # the first construction starts the imitated GPU
        runs = [play(tmp_path / name, "cpu", model=model) for name in ("first", "second")]
    assert runs[0].summary["chain_head"] == runs[1].summary["chain_head"]


def test_a_model_that_moves_its_input_to_the_gpu_is_told_what_to_do(gpu, tmp_path):
    device, exists = gpu
    model = module(tmp_path, PLACED_MODEL.format(inputs="x.cuda()"))
    with exists(), pytest.raises(Error, match="use the device of the input"):
        play(tmp_path / "run", device, model=model)


@pytest.mark.parametrize(
    ("inputs", "weights", "is_advised"),
    [("cuda.Float", "Float", True), ("Float", "cuda.Float", True), ("Float", "Double", False)],
)
def test_a_convolution_names_devices_by_types(tmp_path, inputs, weights, is_advised):
    message = f"Input type (torch.{inputs}Tensor) and weight type (torch.{weights}Tensor) differ"
    code = LOOP.format(prelude=f"raise RuntimeError({message!r})", move="cpu()")
    with pytest.raises(Error, match="Input type") as raised:
        play(tmp_path / "run", "cpu", {"loop": written(tmp_path, "loop.py", code)})
    assert ("training.device" in str(raised.value)) == is_advised


def test_a_custom_loop_is_tried_on_the_device(gpu, tmp_path):
    device, exists = gpu
    loop = written(tmp_path, "loop.py", LOOP.format(prelude="pass", move="cuda()"))
    with exists():
        assert play(tmp_path / "run", device, {"loop": loop}).status == "finished"


def test_a_loop_that_trains_on_a_gpu_which_the_run_does_not_name_is_refused(gpu, tmp_path):
    loop = written(tmp_path, "loop.py", LOOP.format(prelude="model.cuda()", move="cuda()"))
    with gpu[1](), pytest.raises(Error, match=r"training\.device"):
        play(tmp_path / "run", "cpu", {"loop": loop})


def test_a_loop_that_needs_the_gpu_is_refused_with_trust_root(gpu, tmp_path):
    device, exists = gpu
    loop = written(tmp_path, "loop.py", LOOP.format(prelude="pass", move="cuda()"))
    keys = {"combination": {"rules": ["trust-root"]}, "data": {"root_fraction": "10 %"}}
    with exists(), pytest.raises(Error, match="trust-root"):
        play(tmp_path / "run", device, {"loop": loop}, **keys)


def test_a_noisy_gpu_signs_each_score_alike_after_a_crash_and_a_resumption(tmp_path, monkeypatch):
    monkeypatch.setattr(model_cache, "_OUTPUTS_MAX", 0)
    settings = [
        f"training.device='{GPU}'",
        "validation.score=likelihood",
        "training.baselines=none",
    ]
    scenario = load("crash-recover", [*settings, "signature=Ed25519", "proof=none"])
    with imitated_gpu(noise=1e-3):
        whole = run_with_copy(scenario, tmp_path / "whole", tmp_path / "cut", height=3)
        resumed = resume(tmp_path / "cut")
    for result in (whole, resumed):
        assert result.status == "finished"
        assert "global-claim" not in set(result.verdicts["reason"])
        assert audit(result.path)[0] == 0
    status, report = audit(tmp_path / "whole", "--level", "L4")
    assert (status, report["findings"]) == (3, [])


ATTACK = """
def poison_update(update, chance, public):
    features, _ = public.global_set
    return update * public.predict(features).abs().mean()
"""


@pytest.mark.parametrize("attack", ["just-kept", "attack.py"])
def test_an_attack_that_asks_a_noisy_gpu_is_resumed(tmp_path, attack):
    written(tmp_path, "attack.py", ATTACK)
    keys = {"selection": {}, "faults": [{"kind": "poison", "hospital": 1, "attack": attack}]}
    text = json.dumps(SMALL | keys | {"training": TRAINING | {"device": GPU}})
    with allowed(), imitated_gpu(noise=1e-3):
        scenario = load(written(tmp_path, "attacked.yaml", text))
        run_with_copy(scenario, tmp_path / "whole", tmp_path / "cut", height=2)
        assert resume(tmp_path / "cut").status == "finished"


def test_all_hospitals_get_one_direction_from_a_noisy_gpu():
    settings = [f"training.device='{GPU}'", "proof.norm_bound=1", "model={kind: mlp}"]
    with imitated_gpu(noise=1e-2):
        coalition = bootstrap(load("fedavg", settings))
        directions = {coalition.plan.direction(coalition.first_model.file) for _ in range(2)}
    assert len(directions) == 1


def test_an_audit_without_the_gpu_convicts_nobody_and_takes_a_tolerance(gpu, tmp_path):
    device, exists = gpu
    with exists(noise=1e-5) if device == GPU else exists():
        play(tmp_path / "run", device, validation={"score": "likelihood"})
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("torch.cuda.device_count", lambda: 0)
        status, report = audit(tmp_path / "run", "--level", "L4")
        assert status in (0, 3)
        assert not report["findings"]
        assert audit(tmp_path / "run", "--level", "L4", "--tolerance", "0.1%")[0] == 0


def test_a_listed_gpu_that_cannot_be_opened_is_refused_before_a_run(tmp_path, monkeypatch):
    monkeypatch.setattr("torch.cuda.device_count", lambda: 64)
    with pytest.raises(Error, match=r"training\.device"):
        play(tmp_path / "run", "cuda:63")
    assert not (tmp_path / "run").exists()


@pytest.mark.parametrize(
    "message",
    [
        "CUDA error: out of memory",
        "CUDA out of memory. Tried to allocate 2.00 GiB",
        "CUDA error: CUBLAS_STATUS_ALLOC_FAILED when calling `cublasCreate(handle)`",
        "cuDNN error: CUDNN_STATUS_INTERNAL_ERROR_DEVICE_ALLOCATION_FAILED",
    ],
)
def test_a_full_gpu_is_a_lack_of_memory(message):
    assert is_out_of_memory(RuntimeError(message))


def test_a_run_pins_the_kernels_of_cuda_and_restores_the_callers(tmp_path):
    seen = "c = torch.backends.cudnn; assert not (c.benchmark or c.allow_tf32); c.benchmark = True"
    loop = written(tmp_path, "loop.py", LOOP.format(prelude=seen, move="cpu()"))
    with settings_restored():
        torch.backends.cudnn.benchmark = True
        torch.backends.cudnn.allow_tf32 = True
        torch.backends.cuda.enable_mem_efficient_sdp(True)
        play(tmp_path / "run", "cpu", {"loop": loop})
        assert torch.backends.cudnn.benchmark
        assert torch.backends.cudnn.allow_tf32
        assert torch.backends.cuda.mem_efficient_sdp_enabled()


def test_flash_attention_and_timed_compilation_are_off_on_the_gpu_alone(gpu, tmp_path):
    device, exists = gpu
    model = module(tmp_path, CHECKED_MODEL)
    with exists():
        assert play(tmp_path / "gpu", device, model=model).status == "finished"
        assert play(tmp_path / "cpu", "cpu", model=model).status == "finished"


def test_the_cox_loss_on_a_gpu_repeats_its_gradient_and_agrees_with_the_cpu(gpu):
    device, exists = gpu
    rng = torch.Generator().manual_seed(0)
    outputs, times, draws = torch.rand((3, 200_000, 1), generator=rng)
    targets = torch.cat((times, draws.round()), 1)

    def differentiate(device):
        risks = outputs.clone().to(device).requires_grad_()
        loss = TASKS["survival"].loss(risks, targets.to(device))
        return torch.autograd.grad(len(risks) * loss, risks)[0].cpu()

    with exists(), borrowed_settings():
        first, *others = [differentiate(device) for _ in range(2 if device == GPU else 50)]
        torch.testing.assert_close(first, differentiate("cpu"), atol=0.01, rtol=0.01)
    assert all(first.equal(other) for other in others)


def test_a_run_records_its_gpu(gpu, tmp_path):
    device, exists = gpu
    with exists():
        recorded = play(tmp_path / "gpu", device).summary["environment"]["gpu"]
        assert torch.cuda.get_device_name(device) in recorded
        assert f"CUDA {torch.version.cuda}" in recorded
        assert "gpu" not in play(tmp_path / "cpu", "cpu").summary["environment"]


def test_another_card_is_named_by_an_audit_and_resumes_no_run(tmp_path):
    text = json.dumps(SMALL | {"training": TRAINING | {"device": GPU}})
    scenario = load(written(tmp_path, "gpu.yaml", text))
    with imitated_gpu(card="First"):
        run_with_copy(scenario, tmp_path / "whole", tmp_path / "cut", height=1)
    with imitated_gpu(noise=1e-3, card="Second"):
        status, report = audit(tmp_path / "whole", "--level", "L5", "--workers", "1")
        assert status == 3
        assert "gpu First" in json.dumps(report)
        with pytest.raises(Error, match=r"gpu First .* there and Second"):
            resume(tmp_path / "cut")


def test_either_kind_of_switch_for_tf32_can_be_read_in_a_run_and_is_restored():
    backends = torch.backends
    with settings_restored():
        torch.set_float32_matmul_precision("medium")
        backends.cudnn.conv.fp32_precision, backends.cudnn.rnn.fp32_precision = "ieee", "tf32"
        with borrowed_settings():
            assert not backends.cuda.matmul.allow_tf32
            assert not backends.cudnn.allow_tf32
            assert torch.get_float32_matmul_precision() == "highest"
        assert torch.get_float32_matmul_precision() == "medium"
        assert backends.cudnn.conv.fp32_precision == "ieee"
        assert backends.cudnn.rnn.fp32_precision == "tf32"


@pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU")
@pytest.mark.parametrize("device", ["cpu", "cuda"])
def test_the_callers_generator_of_cuda_is_restored(tmp_path, device):
    torch.rand(1, device="cuda")
    before = torch.cuda.get_rng_state()
    play(tmp_path / "run", device, model=module(tmp_path))
    assert torch.cuda.get_rng_state().equal(before)


def test_a_study_on_a_gpu_has_one_worker_unless_the_user_asks_for_more():
    on_cpu, on_gpu = (load("quickstart", [f"training.device={name}"]) for name in ("cpu", "cuda"))
    assert limit_workers(None, None, [on_cpu]) is None
    assert limit_workers(None, None, [on_cpu, on_gpu]) == 1
    assert limit_workers(4, None, [on_gpu]) == 4
    assert limit_workers(None, "scheduler.json", [on_gpu]) is None
