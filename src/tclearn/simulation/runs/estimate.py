"""The CPU time and disk space that a run will take, roughly, before its first round.

The constants fit the runs of docs/performance.md. Nothing here enters a trace or a chain.
"""

import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.masking.masks import payload_count
from tclearn.crypto.norm_proof.parameters import size_estimate
from tclearn.fl.model import parameter_count
from tclearn.formatting.humanize import plural, rough_time, size
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.norm import derive_proof_params

from ..coalition.bootstrap import Coalition
from ..coalition.costs import DEFAULT, load_profile
from ..coalition.timeouts import extend_timeouts
from ..coalition.wire.joint_key import count_ciphertexts

LONG_S: Final = 60
LARGE_BYTES: Final = 10**9
"""A run says what it will take if it reaches either."""

_HOSPITAL_US: Final = 3000
_PAIR_US: Final = 200
"""Agreement and ledgers of one round, for each hospital and each pair of them."""
_PAIR_BYTES: Final = 2400
"""Trace and cosignatures of one round, for each pair of hospitals."""
_CIPHERTEXT_BYTES: Final = 229_376
_PARAMETER_NS: Final = 100
"""Updating, copying and hashing a parameter, for each hospital and round."""
_BASELINE_PASSES: Final = 3
"""Baselines train on a hospital's rows alone, with G, and pooled."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Estimate:
    """The needs of the rounds that are left."""

    round_count: int
    cpu_s: float
    """On one core of the machine of the default cost profile."""
    size_bytes: int
    least_bytes: int
    """The part that no protocol or setting saves: files and a quorum's signatures."""


def estimate_run(scenario: Scenario, coalition: Coalition, done_count: int = 0) -> Estimate:
    """Estimate a run of which `done_count` rounds are recorded already."""
    count, plan = len(scenario.hospitals), coalition.plan
    authors = scenario.training.sample_size(count) if scenario.training.scheme == "fedavg" else 1
    shares = coalition.cohort.shares
    trained = sum(plan.training.sample_count(len(each.train)) for each in shares) // count
    validated = len(plan.global_set) + sum(len(each.local) for each in shares) // count
    simulated_us = coalition.costs.train_us(trained) + coalition.costs.validate_us(validated)
    in_time = extend_timeouts(scenario, coalition).time_limit_us // simulated_us + 1
    rounds = max(0, min(scenario.rounds, in_time) - done_count)

    work = coalition.operations
    costs = load_profile(DEFAULT).for_model(forward=work.forward, training=work.training)
    has_baselines = scenario.training.baselines != "none" and len(coalition.cohort.test_set) > 0
    round_us = authors * costs.train_us(trained) * (1 + _BASELINE_PASSES * has_baselines)
    round_us += count * (costs.validate_us(validated) + _HOSPITAL_US + count * _PAIR_US)
    round_us += count * parameter_count(plan.model) * _PARAMETER_NS // 1000
    if plan.norm is not None:
        length = plan.norm.rule.length
        round_us += authors * (costs.prove_us(length) + costs.check_us(length))
    files_bytes = _files_bytes(coalition, authors)
    signatures_bytes = count**2 * Algorithm(scenario.signature).signature_size
    return Estimate(
        round_count=rounds,
        cpu_s=rounds * round_us / 1e6,
        size_bytes=rounds * (files_bytes + 2 * signatures_bytes + count**2 * _PAIR_BYTES),
        least_bytes=rounds * (files_bytes + signatures_bytes // 2),
    )


def _files_bytes(coalition: Coalition, author_count: int) -> int:
    """The model of a round, with its proofs, its sum and the updates that are stored."""
    model_bytes, norm = len(coalition.first_model.file), coalition.plan.norm
    stored_count = 0 if coalition.plan.combination is None else author_count
    if norm is None:
        return (1 + stored_count) * model_bytes
    params = derive_proof_params(norm.rule)
    ciphertexts = count_ciphertexts(norm.rule) if coalition.sum_keys else 0
    update_bytes = size_estimate(params) + ciphertexts * _CIPHERTEXT_BYTES
    opening_bytes = 8 * payload_count(params)
    return model_bytes + author_count * update_bytes + (1 + stored_count) * opening_bytes


def check_room(estimate: Estimate, folder: Path) -> str | None:
    """Return a sentence on what a run in this folder will take; None if that is little.

    Raises:
        StoreError: It cannot fit the disk.
    """
    existing = next(each for each in (folder, *folder.absolute().parents) if each.exists())
    usage = shutil.disk_usage(existing)
    free_bytes = usage.free if usage.total else estimate.size_bytes  # some mounts state no size
    rounds = plural(estimate.round_count, "round")
    disk, free = size(estimate.size_bytes), size(free_bytes)
    if estimate.least_bytes > free_bytes:
        raise StoreError(
            f"a run of {rounds} needs about {disk}, and the disk of {folder} has {free} free; "
            "use fewer rounds or hospitals, a smaller model, or another disk"
        )
    is_tight = estimate.size_bytes > free_bytes
    if estimate.cpu_s < LONG_S and estimate.size_bytes < LARGE_BYTES and not is_tight:
        return None
    sentence = (
        f"estimate for {rounds}: {rough_time(estimate.cpu_s)} on one CPU core, {disk} on disk"
    )
    return f"{sentence}; only {free} are free" if is_tight else sentence
