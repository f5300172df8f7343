"""``tclearn proof demo``: proves the norm of an update, and rejects five forgeries."""

import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from tclearn.crypto.norm_proof import (
    Context,
    Params,
    ProofError,
    commit,
    parameters,
    prove,
    security,
    verify,
)
from tclearn.crypto.norm_proof.matrices import public_matrices
from tclearn.crypto.norm_proof.prover import prove_witness
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.crypto.norm_proof.sampling import Stream
from tclearn.crypto.norm_proof.transcript import h_0, h_1
from tclearn.crypto.norm_proof.wire import encode_proof
from tclearn.crypto.norm_proof.witness import fill, randomness_slack
from tclearn.exit_status import choose_status
from tclearn.formatting.parts import Facts, Output, Table, Text, bad, good

LENGTH_MIN = 2
"""The minimum vector length; the forgery that exceeds the norm bound needs two values."""

REASON_CHARACTERS = 60
"""The length to which the table truncates a rejection reason; ``--json`` has it in full."""

_CONTEXT = Context(
    author="hospital-1",
    round=7,
    parent=b"\1" * 32,
    model=b"\2" * 32,
    ciphertext=b"\3" * 32,
    members=5,
    quantiser="truncate",
)


@dataclass(frozen=True, slots=True)
class Submission:
    """A hospital's commitment and proof, with the context that it claims."""

    commitment: bytes
    """The commitment to the update."""
    proof: bytes
    context: Context
    """The context as the verifier knows it."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """The result of verifying a submission."""

    name: str
    """The name of the attempt."""
    reason: str | None
    """The reason for rejecting it; None if it was accepted."""
    time_us: int
    """The time that verification took."""


def demo(length: int, bound: int) -> Output:
    """Prove and verify once, then try five forgeries; status 0 if all verdicts are right."""
    params = parameters(max(length, LENGTH_MIN), bound)
    setup_us = _time_call(lambda: public_matrices(params))[1]
    values = _random_update(params)
    opening, commit_us = _time_call(lambda: commit(params, values, secrets.token_bytes(32)))
    proof, prove_us = _time_call(lambda: prove(opening, _CONTEXT, secrets.token_bytes(32)))
    honest = Submission(opening.commitment, proof, _CONTEXT)
    accepted = _try_submission(params, "honest", honest)
    forgeries = [
        _try_submission(params, name, sent)
        for name, sent in _forge_submissions(params, honest).items()
    ]
    all_correct = accepted.reason is None and all(
        forgery.reason is not None for forgery in forgeries
    )
    soundness_bits = security(params).soundness_bits
    data = {
        "verdict": "as expected" if all_correct else "not as expected",
        "length": params.length,
        "bound": bound,
        "blocks": params.blocks,
        "soundness_bits": round(soundness_bits, 1),
        "setup_us": setup_us,
        "commit_us": commit_us,
        "prove_us": prove_us,
        "verify_us": accepted.time_us,
        "commitment_size_bytes": len(honest.commitment),
        "proof_size_bytes": len(honest.proof),
        "honest": {"accepted": accepted.reason is None, "reason": accepted.reason},
        "cheats": [
            {
                "name": forgery.name,
                "refused": forgery.reason is not None,
                "reason": forgery.reason,
                "verify_us": forgery.time_us,
            }
            for forgery in forgeries
        ],
    }
    title = (
        f"{params.length:,} integers of norm at most {bound:,}, in blocks of {params.blocks};"
        f" soundness error 2^-{soundness_bits:.0f} per hash query"
    )
    size = len(honest.commitment) + len(honest.proof)
    verdict = good("accepted") if accepted.reason is None else bad("refused")
    steps: list[tuple[str, Text]] = [
        ("set up", f"{_milliseconds(setup_us)}  once for these parameters"),
        ("commit", f"{_milliseconds(commit_us)}  {len(honest.commitment):,} bytes"),
        ("prove", f"{_milliseconds(prove_us)}  {len(honest.proof):,} bytes, {size:,} in total"),
        ("verify", (f"{_milliseconds(accepted.time_us)}  ", verdict)),
    ]
    rows = [
        (
            forgery.name,
            bad("accepted") if forgery.reason is None else good("refused"),
            _milliseconds(forgery.time_us),
            (forgery.reason or "")[:REASON_CHARACTERS],
        )
        for forgery in forgeries
    ]
    table = Table(("cheat", "result", "time", "because"), rows)
    return Output(
        [title, "", Facts(steps), "", table], data, choose_status(has_failed=not all_correct)
    )


def _forge_submissions(params: Params, honest: Submission) -> dict[str, Submission]:
    """The forged submissions, by name."""
    other = commit(params, _random_update(params), secrets.token_bytes(32))
    later = replace(_CONTEXT, round=_CONTEXT.round + 1, parent=b"\4" * 32)
    return {
        "an update too long by one": _forge_excess_norm(params),
        "replayed in the next round": replace(honest, context=later),
        "under another name": replace(honest, context=replace(_CONTEXT, author="hospital-2")),
        "with another ciphertext": replace(
            honest, context=replace(_CONTEXT, ciphertext=b"\5" * 32)
        ),
        "for another update": replace(honest, commitment=other.commitment),
    }


def _forge_excess_norm(params: Params) -> Submission:
    """A proof for a squared norm of B^2 + 1, by a prover that skips its own checks."""
    values = np.zeros(params.length, np.int64)
    values[:2] = params.layers[0].bound, 1
    opening = commit(params, values, secrets.token_bytes(32))
    matrices = public_matrices(params)
    stream = Stream(secrets.token_bytes(32))
    slack = [(0, 0, 0, 0), randomness_slack(opening, stream)]
    witness = fill(matrices, opening.payload, None, slack, stream)
    h1 = h_1(h_0(matrices, None, _CONTEXT), opening.residues, witness.t_a)
    proof = encode_proof(params, prove_witness(matrices, witness, h1, stream))
    return Submission(opening.commitment, proof, _CONTEXT)


def _try_submission(params: Params, name: str, sent: Submission) -> Attempt:
    def reason() -> str | None:
        try:
            verify(params, sent.commitment, sent.proof, sent.context)
        except ProofError as error:
            return str(error)
        return None

    rejection, time_us = _time_call(reason)
    return Attempt(name, rejection, time_us)


def _random_update(params: Params) -> Ints:
    """A random vector just within the bound."""
    rng = np.random.default_rng()
    values = rng.normal(size=params.length)
    values *= params.layers[0].bound / np.linalg.norm(values) * (1 - 1e-12)
    return np.trunc(values).astype(np.int64)


def _time_call[Result](work: Callable[[], Result]) -> tuple[Result, int]:
    start = time.perf_counter_ns()
    result = work()
    return result, (time.perf_counter_ns() - start) // 1000


def _milliseconds(time_us: int) -> str:
    return f"{time_us / 1000:7.1f} ms"
