"""The candidate and what its author claims of it."""

import subprocess
import sys

import pytest

from tclearn.crypto.digest import sha256
from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.tensors import tensor_digest
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import to_bytes
from tclearn.fl.validation.candidate import Candidate, ModelClaim, make_claim

FILE = to_bytes(initial_weights(ModelSpec("logistic", 3, 2), 1))


def test_the_file_is_not_shown() -> None:
    assert "file=" not in repr(Candidate(FILE, make_claim(FILE, 7)))


def test_a_claim_cannot_be_made_for_what_is_no_weights_file() -> None:
    with pytest.raises(TensorFileError):
        make_claim(b"not a model", 0)


def test_a_claim_holds_both_digests_and_the_score() -> None:
    assert make_claim(FILE, 7) == ModelClaim(sha256(FILE), tensor_digest(FILE), 7)


def test_candidates_errors_and_cohorts_are_imported_without_torch_and_sklearn() -> None:
    program = (
        "import sys, tclearn.fl.validation.candidate, tclearn.fl.data.cohort, tclearn.fl.errors\n"
        "assert not {'torch', 'sklearn'} & set(sys.modules)\n"
    )
    subprocess.run([sys.executable, "-c", program], check=True)
