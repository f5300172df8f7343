"""Golden proofs, a second verifier, and the same verdict on every number of threads."""

import json
import re
import subprocess
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from tclearn.crypto.errors import ProofError
from tclearn.crypto.norm_proof import Context, Layer, Params, centre, response_challenges, verify
from tclearn.crypto.norm_proof.challenges import joint_challenges
from tclearn.crypto.norm_proof.versions import EDITIONS, LATEST
from tclearn.crypto.norm_proof.wire import decode_proof, encode_proof, params_digest
from tests.support import norm_proof_reference as reference
from tests.support.campaign import CAMPAIGN
from tests.support.norm_proof_forger import Cheat, forge, of_norm2
from tests.support.norm_proof_verdicts import both_accept, both_accept_forgery
from tests.support.places import ROOT
from tests.support.program import environment
from tests.vectors.norm_proof.make import CONTEXT, GOLDEN, HERE, INDEX, Golden, centre_of, within_of

pytestmark = pytest.mark.slow

NAMES = {golden.name: golden for golden in GOLDEN}
SIZE_MAX = 100_000 * len(GOLDEN)


def files(golden: Golden) -> tuple[bytes, bytes]:
    paths = (HERE / f"{golden.name}.{kind}" for kind in ("commitment", "proof"))
    commitment, proof = (path.read_bytes() for path in paths)
    return commitment, proof


def check(golden: Golden, commitment: bytes, proof: bytes, context: Context = CONTEXT) -> None:
    around = centre(golden.params, centre_of(golden)) if golden.has_centre else None
    verify(golden.params, commitment, proof, context, around=around, within=within_of(golden))


def judged_twice(
    golden: Golden, commitment: bytes, proof: bytes, context: Context = CONTEXT
) -> bool:
    around = centre_of(golden) if golden.has_centre else None
    return both_accept(golden.params, commitment, proof, context, around, within_of(golden))


@pytest.mark.parametrize("name", NAMES)
def test_golden_proofs_verify_for_ever(name: str) -> None:
    golden = NAMES[name]
    commitment, proof = files(golden)
    check(golden, commitment, proof)
    with pytest.raises(ProofError):
        check(golden, commitment, proof, replace(CONTEXT, round=8))


@pytest.mark.parametrize("name", NAMES)
def test_a_proof_verifies_in_no_other_edition_even_under_its_head(name: str) -> None:
    golden = NAMES[name]
    commitment, proof = files(golden)
    edition = EDITIONS[5 - golden.edition]
    other = replace(golden, params=replace(golden.params, edition=edition, margins=()))
    head = edition.proof_magic + params_digest(other.params)
    for content in (proof, head + proof[len(head) :]):
        with pytest.raises(ProofError):
            check(other, commitment, content)


@pytest.mark.parametrize("number", EDITIONS)
def test_the_challenges_of_a_response_are_those_of_its_edition(number: int) -> None:
    golden = NAMES["plain"]
    edition = EDITIONS[number]
    params = replace(golden.params, edition=edition)
    proof = decode_proof(golden.params, files(golden)[1])
    # Responses of zeros fit the codes of every edition; the challenges depend only on tau_4.
    z = np.zeros((params.columns, 256), np.int64)
    blank = replace(proof, z=z, z_3=np.zeros_like(proof.z_3), z_s=np.zeros_like(proof.z_s))
    data = edition.proof_magic + encode_proof(params, blank).removeprefix(LATEST.proof_magic)
    expected = joint_challenges("c", proof.tau_4, params.blocks, edition)
    assert np.array_equal(response_challenges(params, data), expected)


def test_the_index_says_what_the_golden_proofs_are_of() -> None:
    index = json.loads(INDEX.read_text("utf-8"))
    assert bytes.fromhex(index["context"]["parent"]) == CONTEXT.parent
    for entry, golden in zip(index["proofs"], GOLDEN, strict=True):
        layers = tuple(Layer(*each) for each in entry["layers"])
        margins = tuple(each["margin"] for each in entry["inequalities"])
        assert Params(layers, entry["blocks"], EDITIONS[entry["edition"]], margins) == golden.params
        assert (entry["centre"] is not None) == golden.has_centre


def test_the_golden_proofs_are_small() -> None:
    assert sum(path.stat().st_size for path in HERE.iterdir() if path.is_file()) < SIZE_MAX


@pytest.mark.parametrize("name", NAMES)
def test_the_reference_verifier_accepts_what_is_accepted(name: str) -> None:
    assert judged_twice(NAMES[name], *files(NAMES[name]))


def bump(name: str) -> Callable[[Params, bytes], bytes]:
    def change(params: Params, data: bytes) -> bytes:
        proof = decode_proof(params, data)
        array = getattr(proof, name).copy()
        array.reshape(-1)[5] += 1
        return encode_proof(params, replace(proof, **{name: array}))

    return change


CHANGES: dict[str, Callable[[Params, bytes], bytes]] = {
    "z": bump("z"),
    "z_s": bump("z_s"),
    "z_3": bump("z_3"),
    "t_B2": bump("t_b2"),
    "h": bump("h"),
    "one byte less": lambda _, data: data[:-1],
    "one byte more": lambda _, data: data + b"\0",
    "last bit": lambda _, data: data[:-1] + bytes([data[-1] ^ 0x80]),
    "tau_5": lambda _, data: data[:100] + bytes([data[100] ^ 1]) + data[101:],
}
QUICK = ("z_s", "t_B2", "one byte less", "last bit")


@pytest.mark.campaign
@pytest.mark.parametrize("change", CHANGES if CAMPAIGN else QUICK)
@pytest.mark.parametrize("name", NAMES if CAMPAIGN else ["inequality"])
def test_the_reference_verifier_refuses_what_is_refused(name: str, change: str) -> None:
    golden = NAMES[name]
    commitment, proof = files(golden)
    assert not judged_twice(golden, commitment, CHANGES[change](golden.params, proof))


def test_both_verifiers_refuse_a_cheat_and_another_context() -> None:
    golden, params = NAMES["plain"], replace(NAMES["plain"].params, edition=LATEST)
    forgery = forge(params, of_norm2(params, 4096**2 + 1), Cheat(hide_constant=True))
    assert not both_accept_forgery(params, forgery)
    assert not judged_twice(golden, *files(golden), replace(CONTEXT, author="hospital-2"))


JUDGE = """
from dataclasses import replace
from tclearn.crypto.errors import ProofError
from tclearn.crypto.norm_proof import centre, verify
from tests.vectors.norm_proof.make import CONTEXT, GOLDEN, HERE, centre_of, within_of
faults = []
for golden in GOLDEN:
    commitment = (HERE / f"{golden.name}.commitment").read_bytes()
    good = (HERE / f"{golden.name}.proof").read_bytes()
    around = centre(golden.params, centre_of(golden)) if golden.has_centre else None
    within = within_of(golden)
    middle = len(good) // 2
    bad = good[:middle] + bytes([good[middle] ^ 1]) + good[middle + 1 :]
    for proof, context in (good, CONTEXT), (bad, CONTEXT), (good, replace(CONTEXT, round=8)):
        try:
            verify(golden.params, commitment, proof, context, around=around, within=within)
            faults.append("None")
        except ProofError as error:
            faults.append(str(error))
print(faults)
"""


def test_verdicts_do_not_depend_on_threads_or_libraries() -> None:
    """The same words, challenges included, with other numbers of threads and other BLAS kernels."""
    settings = [
        {"OPENBLAS_NUM_THREADS": "1", "PYTHONHASHSEED": "1", "PYTHONOPTIMIZE": "1"},
        {"OPENBLAS_NUM_THREADS": "4", "PYTHONHASHSEED": "2"},
        {"OPENBLAS_NUM_THREADS": "2", "OPENBLAS_CORETYPE": "Sandybridge"},
        {"OPENBLAS_CORETYPE": "Prescott", "NPY_DISABLE_CPU_FEATURES": "AVX2 FMA3"},
    ]
    found = set()
    for variables in settings:
        done = subprocess.run(
            [sys.executable, "-c", JUDGE],
            cwd=ROOT,
            env=environment(**variables),
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        found.add(done.stdout)
    assert len(found) == 1
    assert found.pop().count("'None'") == len(GOLDEN)


def test_the_reference_shares_nothing_with_the_program() -> None:
    text = Path(reference.__file__).read_text("utf-8")
    assert not re.search(r"^\s*(from|import) crypto\b", text, re.MULTILINE)
    assert "numpy" not in text
    assert np.__name__ not in vars(reference)
