"""The six steps of the classical, centralised protocol as text and JSON."""

from dataclasses import asdict
from typing import Final

from tclearn.exit_status import choose_status
from tclearn.formatting.humanize import percent, size
from tclearn.formatting.parts import Facts, Output, Part, Table, bad, good

from .authority import ClassicalSuite
from .learning import SOURCES, ClassicalRun
from .parties import ClassicalStep

_SUITES: Final = {
    ClassicalSuite.CLASSICAL: "X25519, ECDSA P-256",
    ClassicalSuite.POST_QUANTUM: "ML-KEM-768, ML-DSA-65",
}
_STEPS: Final = {
    ClassicalStep.CERTIFICATE: ("I    certificate of the learner", "another authority"),
    ClassicalStep.SESSION_KEY: ("II   session keys", "one bit flipped"),
    ClassicalStep.BATCH: ("III  encrypted batches", "one bit flipped"),
    ClassicalStep.HASH: ("IV   hashes of the batches", "one bit flipped"),
    ClassicalStep.SIGNATURE: ("V    signatures of the hashes", "one bit flipped"),
    ClassicalStep.MODEL: ("VI   signed model", "another model and hash"),
}
"""For each step, the description of its data and of how the attacker tampers with them."""


def classical_output(cohort: str, suite: ClassicalSuite, run: ClassicalRun) -> Output:
    """Show the steps of the classical protocol, and how many records each party has read."""
    rows = [
        (
            *_STEPS[step.step],
            good("refused") if step.refusal else bad("accepted"),
            size(step.size_bytes),
        )
        for step in run.steps
    ]

    today = f"read {run.recorder_reads} of {run.records} records today"
    learned = f"read {run.learner_reads} of {run.records} records"
    facts = [
        *([("refused", run.refused)] if run.refused else []),
        ("model", f"{percent(run.test_score)} on held-out records"),
        ("eavesdropper", f"{today}, {run.recorder_reads_later} once X25519 is broken"),
        ("learner", f"{learned}; in `tclearn run quickstart`, training records stay local"),
    ]

    title = f"{cohort}: {len(SOURCES)} sources, one learner; {_SUITES[suite]}, AES-256-GCM, SHA-256"
    table = Table(("step", "tampering", "result", "sent"), rows)
    parts: list[Part] = [title, "", table, "", Facts(facts)]
    status = choose_status(has_failed=not all(step.refusal for step in run.steps))
    return Output(parts, {"cohort": cohort, "suite": suite.value, **asdict(run)}, status)
