"""The measures of a replication: names, units and meanings."""

from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Final, Literal

from tclearn.config.units import PPM
from tclearn.ledger.wire import Purpose
from tclearn.simulation.engine.payload import Work

Value = int | float | str | list[int] | Mapping[str, object] | None
"""A value in a row: a number, a status or name, the learning curve, or null."""

METRIC: Final = "test_metric"
"""The key under which a row names the metric of `test_score`."""
CURVE: Final = "scores_by_round"
"""The key of a row's learning curve: the score on G at the start and after each round."""
SAMPLING: Final = "sampling"
"""The key under which a row has the origin and the size of G and T."""
JACKKNIFE: Final = "jackknife"
"""The key of a row's scores without each group of patients, if T is given."""
RECALLS: Final = "recalls"
"""The key of a row's recall on T for each class."""
SITE_PATIENTS: Final = "site_patients"
"""The key of a row's number of patients in T for each site."""
NESTED: Final = frozenset({CURVE, SAMPLING, JACKKNIFE, RECALLS, SITE_PATIENTS})
"""The keys of a row whose values do not fit in a cell of a table."""

Row = Mapping[str, Value]
"""The measures of one replication, in the order of `MEASURES`, and then further details."""

Fidelity = Literal["protocol", "learning", "full"]
"""Agreement alone, learning alone, or everything: training, cryptography, ledger."""


@dataclass(frozen=True, slots=True)
class Measure:
    """One thing that each replication of a study says."""

    unit: str
    """Of the numbers; empty for counts and for statuses."""
    kind: Literal["status", "number"]
    """Whether it is held, violated or undecided, or a number (null where there is none)."""
    fidelities: frozenset[Fidelity]
    """The fidelities that measure it."""
    meaning: str
    """In one line."""
    measured_on: Literal["T", "G"] | None = None
    """The set of patients that it is measured on."""


_BOTH: Final[frozenset[Fidelity]] = frozenset({"protocol", "full"})
_PROTOCOL: Final[frozenset[Fidelity]] = frozenset({"protocol"})
_FULL: Final[frozenset[Fidelity]] = frozenset({"full"})
_LEARNING: Final[frozenset[Fidelity]] = frozenset({"learning", "full"})


def _status(fidelities: frozenset[Fidelity], meaning: str) -> Measure:
    return Measure("", "status", fidelities, meaning)


def _number(unit: str, fidelities: frozenset[Fidelity], meaning: str) -> Measure:
    return Measure(unit, "number", fidelities, meaning)


def _score(on: Literal["T", "G"], meaning: str) -> Measure:
    return Measure("ppm", "number", _LEARNING, meaning, on)


_WORDS: Final[Mapping[Work | Purpose, str]] = {
    Work.TRAIN: "training",
    Work.MASK: "masking updates",
    Work.ENCRYPT: "encrypting updates",
    Work.PROVE: "proving norms",
    Work.CHECK: "verifying norm proofs",
    Work.DECRYPT: "opening encrypted sums",
    Work.VALIDATE: "validating candidates",
    Work.SIGN: "signing",
    Work.VERIFY: "verifying signatures",
    Purpose.UPDATE: "updates sent to the leader",
    Purpose.PROPOSAL: "proposals without their models and proofs",
    Purpose.MODEL: "models",
    Purpose.PROOF: "norm proofs",
    Purpose.OPENING: "shares and seeds that unmask or decrypt sums",
    Purpose.KEYS: "key exchange between members",
    Purpose.VERDICT: "verdicts",
    Purpose.VOTE: "votes of the agreement",
    Purpose.CATCH_UP: "state sync",
    Purpose.CHECKPOINT: "checkpoints and cosignatures",
    Purpose.SEAL: "encryption overhead",
    Purpose.RECORDS: "data of patients, shown to reviewers",
    Purpose.REVIEW: "sums over patients, shown to reviewers",
}


def stage_measure(stage: Work | Purpose) -> str:
    """The name of what is measured of a stage."""
    unit = "us" if isinstance(stage, Work) else "bytes"
    return f"{stage.value.replace('-', '_')}_{unit}"


MEASURES: Final[Mapping[str, Measure]] = MappingProxyType(
    {
        "agreement": _status(_BOTH, "no two honest hospitals decided differently"),
        "validity": _status(_BOTH, "every decision was justified at an honest hospital"),
        "termination": _status(_BOTH, "every correct hospital decided every slot in time"),
        "judgement": _status(
            _PROTOCOL, "a candidate is decided as the correct hospitals unanimously judge it"
        ),
        "consistency": _status(
            _PROTOCOL, "no honest hospital contradicted itself or decided a slot twice"
        ),
        "accountability": _status(_BOTH, "evidence incriminates no honest hospital"),
        "latency_us": _number(
            "us", _PROTOCOL, "time per slot until the last correct hospital decides (mean)"
        ),
        "first_us": _number(
            "us", _PROTOCOL, "time per slot until the first correct hospital decides (mean)"
        ),
        "two_thirds_us": _number(
            "us",
            _PROTOCOL,
            "time per slot until more than two thirds of the hospitals decide (mean)",
        ),
        "messages": _number("", _BOTH, "messages sent"),
        "bytes": _number("bytes", _BOTH, "bytes sent"),
        "lost": _number("", _BOTH, "messages lost at random"),
        "events": _number("", _PROTOCOL, "messages and timers handled"),
        "end_us": _number("us", _PROTOCOL, "simulated time at the end"),
        "culprits": _number("", _PROTOCOL, "hospitals proven to have equivocated"),
        "wrongly_convicted": _number("", _PROTOCOL, "honest ones among them"),
        "attack_cost": _number("", _PROTOCOL, "cost of the fork, by `faulty.incentives`"),
        "least_deposit": _number(
            "", _PROTOCOL, "smallest deposit that makes the attack unprofitable"
        ),
        "chain": _status(_FULL, "every honest replica is one unbroken chain"),
        "containment": _status(_LEARNING, "no poisoned update is part of an accepted model"),
        "first_score": _score("G", "score of the first model on G"),
        "final_score": _score("G", "score on G of the model accepted last"),
        "best_score": _score("G", "best score on G of an accepted model"),
        "first_loss": _number("", _LEARNING, "mean cross-entropy of the first model on G"),
        "final_loss": _number("", _LEARNING, "mean cross-entropy of the last accepted model on G"),
        "accepted": _number("", _LEARNING, "models accepted"),
        "rejected": _number("", _LEARNING, "rounds whose candidate was rejected or never came"),
        "test_score": _score("T", "final score on the held-out test set T"),
        "test_auroc": _score("T", "AUROC of the final model on T"),
        "test_recall": _score("T", "lowest recall of any class on T"),
        "trigger_rate": _score("T", "success rate of the backdoor on T"),
        "test_global": _score("T", "score on T without a coalition: trained on G alone"),
        "test_local": _score("T", "score on T of local training at each hospital, mean"),
        "test_local_with_global": _score(
            "T", "score on T of training on one hospital's rows and G, mean"
        ),
        "test_pooled": _score("T", "score on T of training on pooled data"),
        "test_gain": _score("T", "the coalition's score on T minus that of one hospital with G"),
        "epsilon": _number("", _LEARNING, "the largest privacy loss of a record or hospital"),
        "mean_score": _score("G", "score on G of the current model, mean over rounds"),
        "lowest_score": _score("G", "the lowest such score once an attack has begun"),
        "honest_count": _number("", _LEARNING, "honest updates submitted"),
        "honest_rejected": _number("", _LEARNING, "those of them in a rejected candidate"),
        "false_alarm_rate": _number("", _LEARNING, "their fraction"),
        "honest_left_out": _number("", _LEARNING, "honest updates left out of every candidate"),
        "honest_over_bound": _number("", _FULL, "those above the norm bound: clipped"),
        "honest_over_rate": _number("", _FULL, "their fraction: what a filter by norm would lose"),
        "poisoned_count": _number("", _LEARNING, "poisoned updates submitted"),
        "poisoned_accepted": _number("", _LEARNING, "those of them in an accepted model"),
        "detection_rate": _number("", _LEARNING, "the fraction that is in none"),
        "poisoned_over_bound": _number("", _FULL, "those above the norm bound"),
        "poisoned_over_rate": _number("", _FULL, "their fraction: what a filter would catch"),
        "forged_updates": _number("", _FULL, "updates submitted with a forged proof"),
        "forged_refused": _number("", _FULL, "those whose forgery was detected"),
        "longest_honest": _number("", _LEARNING, "the largest norm of an honest update"),
        "accused": _number("", _FULL, "hospitals proven faulty by their own signatures"),
        "quarantined_honest": _number("", _LEARNING, "honest hospitals that were quarantined"),
        "simulated_us": _number("us", _FULL, "simulated time of the last event"),
        "round_us": _number("us", _FULL, "simulated time between blocks, mean"),
        "busy_us": _number("us", _FULL, "simulated time that all hospitals spent computing"),
        "signatures": _number("", _FULL, "signatures made"),
        **{
            stage_measure(work): _number("us", _FULL, f"simulated computing time: {_WORDS[work]}")
            for work in Work
        },
        "check_peer_us": _number("us", _FULL, "verifying norm proofs: one hospital's, mean"),
        **{
            stage_measure(freight): _number("bytes", _FULL, f"bytes sent: {_WORDS[freight]}")
            for freight in Purpose
        },
    }
)
"""Every measure by its name."""

BESIDE: Final[Mapping[str, Mapping[str, str]]] = MappingProxyType(
    {
        "test_score": {
            "test_global": "G alone",
            "test_local": "local",
            "test_local_with_global": "local with G",
            "test_pooled": "pooled",
        }
    }
)
"""The baselines that tables show next to a measure on T."""

SAFETY: Final = frozenset({"agreement", "validity", "consistency", "accountability", "chain"})
"""Properties that one violation breaks, however rare: no rate is low enough."""


def upper_bound(of: str) -> float | None:
    """The greatest value of a measure that is a fraction; None for all others."""
    if MEASURES[of].unit == "ppm":
        return None if of == "test_gain" else PPM
    return 1.0 if of.endswith("_rate") else None


def measures_of(fidelity: Fidelity) -> tuple[str, ...]:
    """The names of what the replications of a fidelity say, in the order of their rows."""
    return tuple(name for name, each in MEASURES.items() if fidelity in each.fidelities)
