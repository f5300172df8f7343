"""Measure the medians that a run counts as simulated time, and print them as a cost profile.

    python -m benchmarks.performance.cost_profile [--repeat N]
        [--provider openssl|liboqs] > profile.yaml

One core, the quickstart's model (30 inputs, 16 hidden units, 2 classes), batches of 16, and a vote
under each algorithm. Each value is a median of the repetitions, with two significant digits: a
third digit would change with the day. What is measured is what the cost profile names, so a
validation is reading the file, both digests and both scores, divided by the samples of G and L.

Proofs of norms are made and checked at two lengths; the line through both medians gives what a
proof takes of however few parameters, and what each parameter adds. How many blocks a proof has
changes with its length, so that lengths between and beyond are near the line and not on it. A proof
lasts long enough to be interrupted: what counts is processor time of one thread, not the clock; its
products are too small for threads. Reading commitment and proof is part of checking.
"""

import argparse
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Mapping
from itertools import count

import numpy as np
import torch

from tclearn.consensus.quorums.sets import quorum_set_digest, two_thirds_of
from tclearn.consensus.statements import Vote, signing_fields
from tclearn.crypto.digest import digest, sha256
from tclearn.crypto.encoding import encode
from tclearn.crypto.homomorphic import bfv
from tclearn.crypto.homomorphic.parameters import DEGREE
from tclearn.crypto.homomorphic.proofs import check_content, check_knowledge
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import Algorithm, private_key, sign, verify
from tclearn.crypto.masking.masks import own_mask
from tclearn.crypto.norm_proof import Context, commit, parameters, prove
from tclearn.crypto.norm_proof import verify as check
from tclearn.fl.data import Iid, breast_cancer
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.cnn import convolutions
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import to_bytes
from tclearn.fl.models.net_building import build_net
from tclearn.fl.models.operations import count_any
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.fl.validation.candidate import make_claim
from tclearn.fl.validation.validate import AcceptanceThreshold, Thresholds
from tclearn.simulation.coalition.costs import SIGNATURE_KEYS
from tests.support.one_call import split, validate

from .secure_round import MEMBERS, NEEDED, Round, joint_key

HOSPITAL_COUNT = 5
SEED = 42
TRAINING = TrainingSpec(epochs=5, batch_size=16, learning_rate=0.1)
MODEL = ModelSpec("mlp", 30, 2, (16,))
NORM = 2**14
"""The largest norm of integers that is proven."""
LENGTHS = (10_000, 1_000_000)
"""Parameters of the updates whose norm is proven."""
TURN_LENGTH = 100
"""Signatures that one algorithm makes in a row."""
DIGITS = 2
"""Significant digits that are kept."""


def median_ns(
    work: Callable[[], object], repeat: int, clock: Callable[[], int] = time.perf_counter_ns
) -> float:
    """The median duration of ``work`` in nanoseconds, after a tenth as many calls to warm up."""
    for _ in range(max(1, repeat // 10)):
        work()
    durations = []
    for _ in range(repeat):
        start = clock()
        work()
        durations.append(clock() - start)
    return statistics.median(durations)


def rounded(value: float) -> int:
    """Round to ``DIGITS`` significant digits."""
    return int(float(f"{value:.{DIGITS - 1}e}"))


def learning(repeat: int) -> dict[str, float]:
    """Nanoseconds of training per sample and epoch, and of validating per sample."""
    pin()
    cohort = split(
        breast_cancer(), HOSPITAL_COUNT, Iid(), global_ppm=200_000, local_ppm=200_000, seed=SEED
    )
    share = cohort.shares[0]
    weights = initial_weights(MODEL, SEED)
    train_ns = median_ns(lambda: train(MODEL, weights, share.train, TRAINING, SEED), repeat)
    file = to_bytes(weights)
    claim = make_claim(file, evaluate(MODEL, weights, cohort.global_set, "accuracy"))
    bar, thresholds = AcceptanceThreshold(0, 0), Thresholds(0, 0, "accuracy")

    def validate_once() -> object:
        sets = (cohort.global_set, share.local)
        return validate(MODEL, file, claim, bar, thresholds, *sets)

    row_count = len(cohort.global_set) + len(share.local)
    return {
        "train_ns": train_ns / (len(share.train) * TRAINING.epochs),
        "validate_ns": median_ns(validate_once, repeat) / row_count,
    }


def convolving(repeat: int) -> dict[str, float]:
    """Nanoseconds of 10^9 operations, in forward and backward passes of a wide CNN."""
    shape = (3, 64, 64)
    net = build_net("cnn", lambda: convolutions(shape, (64, 128, 256, 512), 2), shape, (2,))
    module, batch = net.build(SEED), torch.randn(TRAINING.batch_size, *shape)
    step_ns = median_ns(lambda: module(batch).sum().backward(), repeat, time.thread_time_ns)
    return {"gflop_ns": step_ns * 1e9 / (len(batch) * count_any(net).training)}


def time_signature(algorithm: Algorithm, provider: str, repeat: int) -> tuple[float, float]:
    """Nanoseconds of signing a vote and of verifying it."""
    library = "sodium" if algorithm is Algorithm.ED25519 else provider
    nodes = tuple(NodeId(f"hospital-{number}") for number in range(1, HOSPITAL_COUNT + 1))
    key = private_key(algorithm, digest("tclearn/benchmark/v1", SEED), library)
    chain, value = (digest("tclearn/benchmark/v1", word) for word in ("chain", "value"))
    quorum_set = quorum_set_digest(two_thirds_of(nodes))
    label, fields = signing_fields(Vote(1, value), chain, nodes[0], quorum_set)
    message, context = encode([label, *fields]), label.encode()
    signature = sign(key, message, context)
    public = key.public_key
    sign_ns = median_ns(lambda: sign(key, message, context), repeat)
    verify_ns = median_ns(lambda: verify(public, signature, message, context, library), repeat)
    return sign_ns, verify_ns


def signing(provider: str, repeat: int) -> dict[str, float]:
    """Nanoseconds of signing and verifying with each algorithm, by their keys in a profile."""
    medians: defaultdict[str, list[float]] = defaultdict(list)
    # The algorithms take turns, so that a change in the machine's load does not skew their ratios.
    for _ in range(max(1, repeat // TURN_LENGTH)):
        for algorithm, keys in SIGNATURE_KEYS.items():
            times = time_signature(algorithm, provider, min(repeat, TURN_LENGTH))
            for key, time_ns in zip(keys, times, strict=True):
                medians[key].append(time_ns)
    return {key: statistics.median(times_ns) for key, times_ns in medians.items()}


def proving(length: int, repeat: int) -> tuple[float, float]:
    """Nanoseconds of proving the norm of so many integers, and of checking such a proof."""
    params = parameters(length, NORM)
    generator = np.random.Generator(np.random.PCG64(SEED))
    spread = NORM / (2 * length**0.5)  # half of the norm that is allowed
    values = np.rint(generator.normal(0, spread, length)).astype(np.int64)
    parent, model, update = (
        digest("tclearn/benchmark/v1", word) for word in ("parent", "model", "update")
    )
    context = Context("hospital-1", 1, parent, model, update, HOSPITAL_COUNT, "benchmark")
    opening = commit(params, values, digest("tclearn/benchmark/v1", "randomness"))
    # Rejection makes some proofs longer than others: each repetition has randomness of its own.
    secrets = (digest("tclearn/benchmark/v1", number) for number in count())

    def make() -> bytes:
        return prove(opening, context, next(secrets))

    prove_ns = median_ns(make, repeat, time.thread_time_ns)
    commitment, proof = opening.commitment, make()

    def verifying() -> None:
        check(params, commitment, proof, context)

    return prove_ns, median_ns(verifying, repeat, time.thread_time_ns)


def proofs(repeat: int) -> dict[str, float]:
    """Nanoseconds of proving and of checking, of any proof and of each parameter beside."""
    short, long = (proving(length, repeat) for length in LENGTHS)
    costs: dict[str, float] = {}
    for name, low, high in zip(("prove", "check"), short, long, strict=True):
        base, slope = line_through(low, high)
        costs |= {f"{name}_ns": base, f"{name}_parameter_ns": slope}
    return costs


def masking(repeat: int) -> dict[str, float]:
    """Nanoseconds of one mask of an update, for each parameter."""
    params = parameters(LENGTHS[1], NORM)
    masks_ns = median_ns(lambda: own_mask(params, bytes(32)), repeat, time.thread_time_ns)
    return {"mask_parameter_ns": masks_ns / LENGTHS[1]}


def encrypting(repeat: int) -> dict[str, float]:
    """Nanoseconds of encrypting a ciphertext, of one holder's part, and of adding one up."""
    key = joint_key(MEMBERS, NEEDED, parameters(LENGTHS[0], NORM))
    public_key, packing = key.public, key.packing
    values = np.arange(packing.together * DEGREE)
    ciphertext = bfv.encrypt(public_key, packing, values).ciphertexts

    def open_part() -> object:
        return key.part(ciphertext, key.dealt[0], [1, 2, 3, 4], public_key.digest)

    clock = time.thread_time_ns
    sent = bfv.write(ciphertext)

    def add() -> object:
        return sha256(sent), bfv.add_ciphertexts([ciphertext, bfv.read(sent, packing, len(values))])

    return {
        "encrypt_ns": median_ns(lambda: bfv.encrypt(public_key, packing, values), repeat, clock),
        "decrypt_ns": median_ns(open_part, repeat, clock),
        "add_ns": median_ns(add, repeat, clock),
    }


def proving_ciphertexts(length: int, repeat: int) -> tuple[int, dict[str, float]]:
    """The number of ciphertexts of an update, and nanoseconds of each work on their proofs."""
    params = parameters(length, NORM)
    key = joint_key(MEMBERS, NEEDED, params)
    opening = commit(params, np.ones(length, np.int64), bytes(32))
    # Rejection makes some proofs longer than others: each repetition has randomness of its own.
    rounds = [Round(number) for number in range(repeat)]
    for here in rounds:
        encryption = key.encrypt(opening)
        with here.stage("prove_encrypted"):
            knowledge, content = key.prove(encryption, opening)
        statement = key.statement(encryption)
        with here.stage("check_knowledge"):
            check_knowledge(statement, knowledge)
        with here.stage("check_content"):
            check_content(statement, params, opening.commitment, content)
    medians = {
        name: 1e6 * statistics.median(here.spent[name] for here in rounds)
        for name in rounds[0].spent
    }
    return key.packing.ciphertext_count(key.count), medians


def ciphertext_proofs(repeat: int) -> dict[str, float]:
    """Nanoseconds of each work on the proofs of any update, and of each ciphertext beside."""
    (few, short), (many, long) = (proving_ciphertexts(length, repeat) for length in LENGTHS)
    costs: dict[str, float] = {}
    for name in short:
        base, slope = line_through(short[name], long[name], (few, many))
        costs |= {f"{name}_ns": base, f"{name}_ciphertext_ns": slope}
    return costs


def line_through(low: float, high: float, sizes: tuple[int, int] = LENGTHS) -> tuple[float, float]:
    """Value at zero and slope of the line through what was measured at two sizes."""
    slope = max(0.0, (high - low) / (sizes[1] - sizes[0]))
    return max(0.0, low - slope * sizes[0]), slope


def document(profile: Mapping[str, int], provider: str) -> str:
    """The profile as YAML, saying which command gave it."""
    arguments = "" if provider == "openssl" else f" --provider {provider}"
    lines = (
        f"# Measured by: python -m benchmarks.performance.cost_profile{arguments}",
        f"# Medians in nanoseconds on one core, rounded to {DIGITS} significant digits: training",
        "# per sample and epoch, validating per sample of G and L, making and verifying one",
        f"# signature (ML-DSA with {provider}, Ed25519 with libsodium; sign_ns and verify_ns",
        "# are for ML-DSA-65), and making and checking one proof of a norm:",
        f"# what any takes, and each parameter beside, by the line through {LENGTHS[0]} and",
        f"# {LENGTHS[1]} parameters. One mask of an update, for each parameter. Encrypting one",
        "# ciphertext of 16384 integers, the part of one of four holders in opening it, and adding",
        "# one of somebody else to a sum. Making and checking the proofs about the ciphertexts of",
        "# an update, and each ciphertext beside. 10^9 operations in the training of a CNN.",
        "# A change here changes simulated times, and with them trace digests and core hashes.",
        *(f"{name}: {value}" for name, value in profile.items()),
    )
    return "\n".join(lines) + "\n"


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, default=5000)
    parser.add_argument("--provider", choices=("openssl", "liboqs"), default="openssl")
    options = parser.parse_args()
    torch.manual_seed(SEED)
    # A training is as long as a hundred signatures, a proof as long as some hundreds.
    measured = {
        **learning(max(1, options.repeat // 20)),
        **signing(options.provider, options.repeat),
        **proofs(max(1, options.repeat // 100)),
        **masking(max(1, options.repeat // 100)),
        **encrypting(max(1, options.repeat // 100)),
        **ciphertext_proofs(max(1, options.repeat // 500)),
        **convolving(max(1, options.repeat // 100)),
    }
    profile = {name: rounded(value) for name, value in measured.items()}
    print(document(profile, options.provider), end="")


if __name__ == "__main__":
    main()
