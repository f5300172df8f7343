"""Modules with unpooling, sparse buffers or other types run, or get their remedy."""

import pytest

import tclearn
from tests.support.places import ROOT

pytestmark = pytest.mark.slow

CASES = ROOT / "tests/cases/inputs"
SPARSE = (CASES / "sparse-buffer/net.py").read_text()
SOURCES = {
    "unpooling": (CASES / "unpooling/net.py").read_text(),
    "coo": SPARSE,
    "csr": SPARSE.replace("to_sparse()", "to_sparse_csr()"),
}
IN_BFLOAT16 = """
from torch import nn

class Model(nn.Sequential):
    def __init__(self, inputs, classes):
        body = nn.Linear(inputs, 4).bfloat16().requires_grad_({})
        super().__init__(body, nn.Linear(4, classes))
"""


def run(folder, source):
    (folder / "net.py").write_text(source)
    training = {"baselines": "none", "scheme": "fedavg", "epochs": 1}
    scenario = {"hospitals": 2, "rounds": 1, "model": str(folder / "net.py"), "training": training}
    return tclearn.run(scenario, folder / "run", workers=1, allow_code=True)


@pytest.mark.filterwarnings("ignore:Sparse")
@pytest.mark.parametrize("name", SOURCES)
def test_a_module_runs_and_is_recomputed(tmp_path, name):
    audit = tclearn.audit(run(tmp_path, SOURCES[name]), level="L5", workers=1, allow_code=True)
    assert str(audit.judgement) == "VALID"


def test_a_sparse_buffer_that_changes_is_refused(tmp_path):
    with pytest.raises(tclearn.Error, match="'neighbours' is a buffer that changes"):
        run(tmp_path, SPARSE.replace("return", "self.neighbours.mul_(2); return"))


@pytest.mark.parametrize("is_trained", [True, False])
def test_the_refusal_of_bfloat16_gives_a_line_that_helps(tmp_path, is_trained):
    source = IN_BFLOAT16.format(is_trained)
    with pytest.raises(tclearn.Error, match=r"self\.float\(\)"):
        run(tmp_path, source)
    assert run(tmp_path, source + "        self.float()\n").model() is not None
