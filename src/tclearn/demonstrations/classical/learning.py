"""The classical architecture: sources send their records to one learner, which trains on all.

The X.509 certificates pass ``openssl verify -x509_strict``. Verifying the post-quantum ones needs
OpenSSL 3.5.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from tclearn.config.errors import ScenarioError
from tclearn.fl.data import Samples
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import to_bytes
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin

from ..screening.people import ScreeningCohort
from ..screening.years import TRAINING
from .errors import StepError
from .parties import ClassicalStep, Parties
from .steps import Delivery

SOURCES: Final = tuple(f"source-{number}" for number in range(1, 6))
"""The data sources; tampering affects the last one."""

_BATCH_ROWS: Final = 32


@dataclass(frozen=True, slots=True)
class StepResult:
    """The cost of one step of the classical protocol, and whether it detected tampering."""

    step: ClassicalStep
    size_bytes: int
    """The bytes sent in this step, summed over all sources."""
    refusal: str | None
    """The reason why tampered data were refused in this step; None if they went unnoticed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClassicalRun:
    """The result of running the six steps of the classical protocol."""

    steps: tuple[StepResult, ...]
    """The result of each step, in order."""
    refused: str | None
    """The reason for a refusal in the main run; None unless it was tampered with."""
    test_score: int
    """Accuracy of the learner's model on held-out records, in millionths."""
    records: int
    """The number of records at all sources together."""
    learner_reads: int
    """The number of records that the learner decrypted."""
    recorder_reads: int
    """The number of records that an eavesdropper can decrypt today."""
    recorder_reads_later: int
    """The number of records that an eavesdropper can decrypt once X25519 is broken."""


def run_classical(
    people: ScreeningCohort, parties: Parties, seed: int, tampered: ClassicalStep | None = None
) -> ClassicalRun:
    """Send the records of a cohort to the learner, train, and try tampering with every step.

    Raises:
        ScenarioError: The cohort has fewer records than there are sources.
    """
    pin()
    count, width = people.volunteers.features.shape
    if count < len(SOURCES):
        raise ScenarioError(f"expected records for {len(SOURCES)} sources, found {count}")
    batches = _batches(people.volunteers)
    deliveries, received, refused = _transfer(parties, batches, tampered)
    samples, spec = _samples(received, width), ModelSpec("logistic", width, 2, ())
    weights = train(spec, initial_weights(spec, seed), samples, TRAINING, seed)
    model = to_bytes(weights)
    sizes = _sizes(parties, deliveries, model)
    rejections = {step: _try_tampering(parties, batches, model, step) for step in ClassicalStep}

    def recorder_reads(*, breaks_x25519: bool) -> int:
        read = (parties.eavesdrop(item, breaks_x25519=breaks_x25519) for item in deliveries)
        return sum(len(_samples(item, width)) for item in read if item)

    return ClassicalRun(
        steps=tuple(StepResult(step, sizes[step], rejections[step]) for step in ClassicalStep),
        refused=rejections[ClassicalStep.MODEL] if tampered is ClassicalStep.MODEL else refused,
        test_score=evaluate(spec, weights, people.screened, "accuracy"),
        records=count,
        learner_reads=len(samples),
        recorder_reads=recorder_reads(breaks_x25519=False),
        recorder_reads_later=recorder_reads(breaks_x25519=True),
    )


def _transfer(
    parties: Parties, batches: Mapping[str, Sequence[bytes]], tampered: ClassicalStep | None
) -> tuple[list[Delivery], list[bytes], str | None]:
    """Run steps I to V; return the deliveries, the accepted data, and the rejections."""
    deliveries, received, refused = list[Delivery](), list[bytes](), None
    for source, source_batches in batches.items():
        step = tampered if source == SOURCES[-1] else None
        try:
            deliveries.append(parties.send(source, source_batches, step))
            received += parties.receive(deliveries[-1], step)
        except StepError as error:
            refused = str(error)
    return deliveries, received, refused


def _try_tampering(
    parties: Parties, batches: Mapping[str, Sequence[bytes]], model: bytes, step: ClassicalStep
) -> str | None:
    """Run all steps for one source with one step tampered with; return the rejection, if any."""
    try:
        parties.receive(parties.send(SOURCES[-1], batches[SOURCES[-1]], step), step)
        parties.publish(model, step)
    except StepError as error:
        return str(error)
    return None


def _sizes(parties: Parties, wire: Sequence[Delivery], model: bytes) -> dict[ClassicalStep, int]:
    batches = [batch for delivery in wire for batch in delivery.batches]
    signed = parties.publish(model, None)
    return {
        ClassicalStep.CERTIFICATE: len(parties.broadcast) * len(SOURCES),
        ClassicalStep.SESSION_KEY: sum(len(delivery.wrapped_key) for delivery in wire),
        ClassicalStep.BATCH: sum(len(batch.sealed) for batch in batches),
        ClassicalStep.HASH: sum(len(batch.digest) for batch in batches),
        ClassicalStep.SIGNATURE: sum(len(batch.signature) for batch in batches),
        ClassicalStep.MODEL: len(signed.model + signed.digest + signed.signature),
    }


def _batches(samples: Samples) -> dict[str, list[bytes]]:
    """The batches of each source. A record is its features and its label, as float32."""
    records = np.column_stack([samples.features, samples.labels]).astype("<f4")
    return {
        source: [
            source_records[at : at + _BATCH_ROWS].tobytes()
            for at in range(0, len(source_records), _BATCH_ROWS)
        ]
        for source, source_records in zip(
            SOURCES, np.array_split(records, len(SOURCES)), strict=True
        )
    }


def _samples(batches: Iterable[bytes], width: int) -> Samples:
    records = np.frombuffer(b"".join(batches), "<f4").reshape(-1, width + 1)
    return Samples(records[:, :-1].astype(np.float32), records[:, -1].astype(np.int64))
