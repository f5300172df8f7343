"""Mutants of the proof's verifier: without any one of its checks, some case is judged otherwise.

The cases are proofs, commitments and sums that other tests refuse one by one.
"""

import pickle
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tclearn.crypto.norm_proof import centre, commit, encode_payload, prove
from tclearn.crypto.norm_proof.packing import Response, encode_response
from tclearn.crypto.norm_proof.residues import Q
from tclearn.crypto.norm_proof.wire import COMMITMENT_MAGIC, decode_commitment, decode_proof
from tests.corpus.mutants import mutants
from tests.corpus.proof_mutants import FILES, Case, verdict
from tests.support.campaign import CAMPAIGN
from tests.support.norm_proof_faults import (
    BAD_ARRAYS,
    MALFORMED,
    WRONG,
    openings,
    slack_for,
    total,
    with_a_large_entry,
)
from tests.support.norm_proof_forger import (
    CONTEXT,
    LAYERED,
    ONE,
    THREE,
    Cheat,
    forge,
    four_large_squares,
    of_norm2,
    secret,
    vector,
)
from tests.support.places import ROOT

pytestmark = pytest.mark.slow

SAMPLE = 4
"""One mutant of so many is taken in the normal suite."""
EQUIVALENT = {
    "crypto/norm_proof/aggregate:_subtract_centres: raise"
    " ProofError('sum of payloads: expected shorter entries')": (
        "what is out of range with the centres is so without them, and the next check says the same"
    ),
}
"""Checks that no case can show to be missing, and why."""


def proofs() -> Iterator[Case]:
    """Of one vector, as bytes: an honest one, broken ones, and those of cheats."""
    opening = commit(ONE, vector(ONE), secret())
    commitment, proof = opening.commitment, prove(opening, CONTEXT, secret())
    yield "honest", "verify", (ONE, commitment, proof, CONTEXT), {}
    yield "context", "verify", (ONE, commitment, proof, replace(CONTEXT, round=4)), {}
    for name, spoil in MALFORMED.items():
        yield f"proof: {name}", "verify", (ONE, commitment, spoil(proof), CONTEXT), {}
        yield f"commitment: {name}", "verify", (ONE, spoil(commitment), proof, CONTEXT), {}
    other = bytes(len(COMMITMENT_MAGIC)) + commitment[len(COMMITMENT_MAGIC) :]
    yield "commitment: another magic", "verify", (ONE, other, proof, CONTEXT), {}
    residues, decoded = decode_commitment(ONE, commitment), decode_proof(ONE, proof)
    for field in ("t_a", "h", "z_3", "z", "z_s"):
        for name in ("floats", "a row less", "q more", "q less", "the largest int64", "one more"):
            changed: Any = {field: BAD_ARRAYS[name](getattr(decoded, field))}
            broken = replace(decoded, **changed)
            yield f"{field}: {name}", "check_proof", (ONE, residues, broken, CONTEXT), {}
    for value in (bytes(31), "0" * 32):
        broken = replace(decoded, tau_5=value)  # type: ignore[arg-type]
        yield f"tau_5: {value!r}", "check_proof", (ONE, residues, broken, CONTEXT), {}
    slack = slack_for(ONE, vector(ONE))
    above = of_norm2(ONE, ONE.layers[0].bound ** 2 + 1)
    wrapping = of_norm2(ONE, ONE.layers[0].bound ** 2 + 12345)
    cheats = {
        "long mask": (vector(ONE), Cheat(slack=slack, masked=lambda mask: mask * 5 // 4)),
        "large entry": (vector(ONE), Cheat(slack=slack, masked=with_a_large_entry)),
        "above": (above, Cheat()),
        "above, hidden": (above, Cheat(hide_constant=True)),
        "wide": (vector(ONE), Cheat(slack=slack, hiding=lambda each: 12 * each)),
        "wrapping": (wrapping, Cheat(slack=[four_large_squares(Q - 12345)], large=True)),
    }
    for name, (values, cheat) in cheats.items():
        forgery = forge(ONE, values, cheat)
        yield name, "check_proof", (ONE, forgery.commitment, forgery.proof, CONTEXT), {}


def codes() -> Iterator[Case]:
    """Of three short integers, of which each may stand in one way alone."""
    code = Response((3,), low_bits=5, entry_max=2000, norm2_max=3 * 2000**2)
    data = encode_response(code, np.array([0, 5, -7], np.int64))
    low, high = data[: code.low_size], data[code.low_size :]
    spoilt = {
        "sound": data,
        "negative zero": bytes([low[0] | 1 << code.low_bits]) + data[1:],
        "a one behind the words": low[:-1] + bytes([low[-1] | 0x80]) + high,
        "no end": low + b"\xff" * len(high),
        "a byte more": data + b"\0",
        "a one behind the end": data[:-1] + bytes([data[-1] | 0x80]),
        "too large": encode_response(code, np.array([4000, 0, 0], np.int64)),
    }
    for name, content in spoilt.items():
        yield f"code: {name}", "decode_response", (code, content), {}


def sums() -> Iterator[Case]:
    """Of payloads, against the commitments."""
    found = openings(THREE)
    commitments = [each.commitment for each in found]
    around = centre(THREE, np.zeros(THREE.length, np.int64))
    for name, spoil in WRONG.items():
        wrong = spoil(total(found))
        yield f"sum: {name}", "check_sum", (THREE, commitments, wrong), {}
        yield f"sum around: {name}", "check_sum", (THREE, commitments, wrong), {"around": around}
    long = total(found)
    long[:, THREE.width :] += 2000
    yield "long randomness", "check_sum", (THREE, commitments, long), {}
    yield "sum of nothing", "check_sum", (THREE, [], total(found)), {}
    foreign = centre(ONE, np.zeros(ONE.length, np.int64))
    yield "another centre", "check_sum", (THREE, commitments, total(found)), {"around": foreign}
    layered = openings(LAYERED)
    summed = total(layered)
    summed[:, -17] = 1  # the last layer, whose bound is zero
    yield "layer", "check_sum", (LAYERED, [each.commitment for each in layered], summed), {}
    payload = encode_payload(found[0].payload)
    yield "payload", "decode_payload", (THREE, payload), {}
    yield "payload cut", "decode_payload", (THREE, payload[:-8]), {}


@pytest.mark.campaign
def test_every_check_of_the_verifier_that_is_taken_out_is_missed(tmp_path: Path) -> None:
    cases = [(case, verdict(case)) for case in (*proofs(), *codes(), *sums())]
    assert cases[0][1] == "accepted"
    file = tmp_path / "cases"
    file.write_bytes(pickle.dumps(cases))
    everything = mutants(FILES)
    taken = range(0, len(everything), 1 if CAMPAIGN else SAMPLE)
    command = [sys.executable, "-m", "tests.corpus.proof_mutants", str(file), *map(str, taken)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    said = dict(line.split(" ", 1) for line in done.stdout.splitlines())
    assert len(said) == len(taken) > 8
    survivors = {everything[int(number)].name for number, case in said.items() if case == "-"}
    equivalent = {everything[number].name for number in taken} & EQUIVALENT.keys()
    assert sorted(survivors ^ equivalent) == []
