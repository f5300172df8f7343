"""The published experiment of ZKFL-PQ (arXiv 2603.03398) beside the same one here.

    python -m benchmarks.published

The columns `published` quote the paper's table and figures; the others are two runs of this
program, ten rounds each. A round is lost that ends without a new model. The paper counts what
clients and server send each other; here all messages count.
"""

import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.fl.model import parameter_count
from tclearn.ledger.wire import Purpose
from tclearn.scenarios.coalition.founding import found
from tclearn.scenarios.coalition.outcome import Outcome
from tclearn.scenarios.coalition.run import simulate
from tclearn.scenarios.runtime.directory import MemoryRun
from tclearn.scenarios.scenario.load import load

ROUNDS: Final = 10


@dataclass(frozen=True, slots=True)
class Published:
    """What the paper says of one protocol."""

    scores: Sequence[float]
    """Accuracy after each round."""
    kilobytes: str
    """Sent in a round."""
    accepted: str
    """Forged updates that became part of a model."""
    hidden: str
    """Parameters of an update that are hidden, and that are proven."""


STANDARD: Final = Published(
    (1, 1, 1, 0.33, 0.135, 0.26, 0.325, 0.235, 0.235, 0.23), "4,258", "7 of 7", "0; 0"
)
PROTECTED: Final = Published((1,) * ROUNDS, "4,353", "0 of 7", "512; 256")


def outcome_of(name: str) -> tuple[Outcome, int]:
    """Run a scenario of the library for ten rounds; also the parameters of its model."""
    scenario = load(name, [f"rounds={ROUNDS}"])
    coalition = found(scenario)
    ended = simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None)
    return ended, parameter_count(coalition.plan.model)


def rows(outcome: Outcome, length: int) -> Iterator[str]:
    """Say of a run what the paper says of its own."""
    scores = [row.global_score for row in outcome.rounds if row.type.value == "accepted"]
    lost = ROUNDS - len(scores)
    words = [f"{(score or 0) / 1e6:.2f}" for score in scores]
    yield " ".join(words) + (f", {lost} lost" if lost else "")
    tested = outcome.on_test
    yield "-" if tested is None else f"{tested.coalition / 1e4:.1f} %"
    sent = sum(each.size_bytes for each in outcome.traffic.values())
    yield f"{sent / ROUNDS / 1000:,.0f}"
    forged = [row for row in outcome.updates if row.origin.poisoned]
    accepted = sum(row.fate.value == "accepted" for row in forged)
    yield f"{accepted} of {len(forged)}"
    whole = f"{length:,}" if any(row.stage is Purpose.OPENING for row in outcome.stages) else "0"
    yield f"{whole}; {whole}"


_WHAT: Final = (
    "score after each round",
    "score in the end",
    "kB in a round",
    "forged updates accepted",
    "parameters hidden; proven",
)


def said(paper: Published) -> tuple[str, ...]:
    """The paper's rows."""
    scores = " ".join(f"{score:.2f}" for score in paper.scores)
    return scores, f"{100 * paper.scores[-1]:.1f} %", paper.kilobytes, paper.accepted, paper.hidden


def main() -> None:
    """Print the table."""
    runs: Mapping[str, tuple[str, Published]] = {
        "standard": ("zkfl-pq-plain", STANDARD),
        "protected": ("zkfl-pq", PROTECTED),
    }
    for kind, (name, paper) in runs.items():
        columns = said(paper), tuple(rows(*outcome_of(name)))
        sys.stdout.write(f"{kind} | published | here\n")
        for what, *found_here in zip(_WHAT, *columns, strict=True):
            sys.stdout.write(f"{what} | {' | '.join(found_here)}\n")


if __name__ == "__main__":
    main()
