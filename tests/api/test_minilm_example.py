"""The example with a real transformer, which is downloaded from Hugging Face."""

import runpy
import shutil
from importlib.util import find_spec

import numpy as np
import pytest

import tclearn
from tests.support.own_code import EXAMPLES

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not find_spec("peft"), reason="it needs: pip install transformers peft"),
]


@pytest.fixture
def example(tmp_path, monkeypatch):
    from huggingface_hub import hf_hub_download

    try:
        hf_hub_download("sentence-transformers/all-MiniLM-L6-v2", "model.safetensors")
    except Exception as error:  # the hub's client raises those of several HTTP libraries
        pytest.skip(f"MiniLM cannot be downloaded: {error}")
    for file in EXAMPLES.glob("minilm*"):
        shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TOKENIZERS_PARALLELISM", "false")  # later tests start processes
    runpy.run_path("minilm_notes.py")
    return "minilm.yaml"


def test_minilm_learns_urgent_notes_with_its_adapters(example):
    run = tclearn.run(example, settings={"hospitals": 2, "rounds": 1}, workers=1, allow_code=True)
    assert run.facts.accepted == 1
    assert run.summary["test_score"]["coalition"] > 900_000
    model = run.model()
    adapters = [value for name, value in model.named_parameters() if "lora_B" in name]
    assert len(adapters) == 12
    assert all(each.any() for each in adapters)  # they start at zero
    with np.load("notes.npz") as notes:
        ids, labels = notes["features"][::7], notes["labels"][::7]
    predicted = np.array(model.classes)[model.predict(ids).argmax(1).numpy()]
    assert (predicted == labels).mean() > 0.9
