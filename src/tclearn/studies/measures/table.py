"""Defines every measure of a study.

The order is that of the columns in ``results.csv``, and it numbers the files of ``--figures``. A
new measure therefore goes to the end of `MEASURES`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import isfinite
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from tclearn.ledger.wire import Purpose
from tclearn.simulation.engine.payload import Work
from tclearn.simulation.runs.summary_parts.held_out import BASELINE_NAMES

from .definition import NUMBER, RATE, SCORE, SIZE, TIME, Fidelity, Measure, OfRun

if TYPE_CHECKING:
    from .run_readings import RunReadings
    from .trial_readings import TrialReadings

BESIDE: Final[Mapping[str, Mapping[str, str]]] = MappingProxyType(
    {"test_score": {f"test_{key}": name for key, name in BASELINE_NAMES.items()}}
)
"""The baselines that tables show next to a measure on T, with their names."""

SAFETY: Final = frozenset({"agreement", "validity", "consistency", "accountability", "chain"})
"""Properties that one violation breaks, however rare: no rate is low enough."""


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
    Purpose.UPDATE: "updates to the leader",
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
    Purpose.RECORDS: "patients' data shown to reviewers",
    Purpose.REVIEW: "sums over patients shown to reviewers",
}


def _status(name: str, condition: str, *fidelities: Fidelity) -> dict[str, Measure]:
    def read(run: "RunReadings | TrialReadings") -> str:
        return run.statuses[name]

    measure = Measure(
        name,
        RATE,
        "higher",
        kind="status",
        detail=f"{name.capitalize()} holds if {condition}.",
        protocol=read if "protocol" in fidelities else None,
        learning=read if "learning" in fidelities else None,
        full=read if "full" in fidelities else None,
    )
    return {name: measure}


def _score_on_g(what: str, compute: OfRun, detail: str = "") -> Measure:
    heading = f"{what} on the validation set G"
    return Measure(heading, SCORE, "higher", detail=detail, measured_on="G", learning=compute)


def _loss_on_g(model: str, compute: OfRun) -> Measure:
    heading = f"loss of the {model} model on the validation set G"
    return Measure(
        heading,
        NUMBER,
        "lower",
        missing="the loss was not finite",
        missing_is_failure=True,
        measured_on="G",
        learning=compute,
    )


def _score_on_t(what: str, compute: OfRun, detail: str = "") -> Measure:
    return Measure(
        f"{what} on the test set T",
        SCORE,
        "higher",
        detail=detail,
        measured_on="T",
        missing="it was not measured on T",
        has_jackknife=True,
        learning=compute,
    )


def _baseline(name: str, detail: str) -> dict[str, Measure]:
    key = f"test_{name}"
    what = f"score of the baseline '{BASELINE_NAMES[name]}'"
    return {
        key: _score_on_t(
            what, lambda run: run.on_test.without.get(name) if run.on_test else None, detail
        )
    }


def _stage(stage: Work | Purpose) -> tuple[str, Measure]:
    quantity = TIME if isinstance(stage, Work) else SIZE
    what = "simulated time spent on" if isinstance(stage, Work) else "data sent for"
    name = f"{stage.value.replace('-', '_')}_{quantity.stored_unit}"
    heading = f"{what} {_WORDS[stage]}"
    return name, Measure(heading, quantity, "lower", full=lambda run: run.sum_stage(stage))


def _compute_gain(run: "RunReadings") -> int | None:
    if run.on_test is None or "local_with_global" not in run.on_test.without:
        return None
    return run.on_test.coalition - run.on_test.without["local_with_global"]


def _compute_detection(run: "RunReadings") -> float | None:
    missed = run.poisoned.share(run.poisoned.accepted)
    return None if missed is None else 1 - missed


def _compute_epsilon(run: "RunReadings") -> float | None:
    loss = run.outcome.privacy_loss
    return None if loss is None else max(loss.epsilon.values(), default=0.0)


def _share(count: int, total: int) -> float | None:
    return count / total if total else None


def _mean(numbers: Sequence[int]) -> int | None:
    return sum(numbers) // len(numbers) if numbers else None


def _finite(number: float | None) -> float | None:
    return number if number is not None and isfinite(number) else None


_AGREEMENT: Final = {
    **_status("agreement", "no two non-Byzantine hospitals decide differently", "protocol", "full"),
    **_status(
        "validity", "every decision is justified at a non-Byzantine hospital", "protocol", "full"
    ),
    **_status(
        "termination",
        "every correct hospital that is not stranded decides every slot in time",
        "protocol",
        "full",
    ),
    **_status(
        "judgement", "decisions follow the unanimous verdict of the correct hospitals", "protocol"
    ),
    **_status(
        "consistency", "no honest hospital contradicts itself or decides a slot twice", "protocol"
    ),
    **_status(
        "accountability", "evidence incriminates only Byzantine hospitals", "protocol", "full"
    ),
    "latency_us": Measure(
        "latency",
        TIME,
        "lower",
        detail="The latency is the mean time per slot until the last correct hospital decides.",
        missing="a correct hospital did not decide",
        missing_is_failure=True,
        protocol=lambda run: run.last_us,
    ),
    "first_us": Measure(
        "latency of the first decision",
        TIME,
        "lower",
        detail="It is the mean time per slot until one correct hospital decides.",
        missing="a slot was never decided",
        missing_is_failure=True,
        protocol=lambda run: run.first_us,
    ),
    "two_thirds_us": Measure(
        "latency of two thirds of the hospitals",
        TIME,
        "lower",
        detail="It is the mean time per slot until more than two thirds have decided.",
        missing="too few hospitals decided",
        missing_is_failure=True,
        protocol=lambda run: run.two_thirds_us,
    ),
    "messages": Measure(
        "messages sent",
        NUMBER,
        "lower",
        protocol=lambda run: run.outcome.message_count,
        full=lambda run: sum(each.message_count for each in run.outcome.traffic.values()),
    ),
    "bytes": Measure(
        "data sent",
        SIZE,
        "lower",
        protocol=lambda run: run.outcome.size_bytes,
        full=lambda run: sum(each.size_bytes for each in run.outcome.traffic.values()),
    ),
    "lost": Measure(
        "messages lost at random",
        NUMBER,
        "lower",
        protocol=lambda run: run.outcome.lost_count,
        full=lambda run: sum(each.lost_count for each in run.outcome.traffic.values()),
    ),
    "events": Measure(
        "messages and timers handled", NUMBER, "lower", protocol=lambda run: run.outcome.event_count
    ),
    "end_us": Measure(
        "simulated duration of the run", TIME, "lower", protocol=lambda run: run.outcome.end_us
    ),
    "culprits": Measure(
        "hospitals convicted of equivocation",
        NUMBER,
        None,
        protocol=lambda run: len(run.outcome.culprits),
    ),
    "wrongly_convicted": Measure(
        "honest hospitals convicted of equivocation",
        NUMBER,
        "lower",
        protocol=lambda run: len(run.outcome.wrongly_convicted),
    ),
    # A run knows no prices; `incentives.price_fork` fills these two in for a cell that has some.
    "attack_cost": Measure(
        "attacker's cost of a fork",
        NUMBER,
        "higher",
        detail="It has the unit of the study's incentives, and no value without a fork.",
        missing="the ledger did not fork",
        protocol=lambda _: None,
    ),
    "least_deposit": Measure(
        "smallest deposit that deters a fork",
        NUMBER,
        "lower",
        detail="It has the unit of the study's incentives.",
        protocol=lambda _: None,
    ),
    **_status("chain", "every non-Byzantine hospital's ledger is one unbroken chain", "full"),
}

_MODEL: Final = {
    **_status("containment", "no poisoned update is part of an accepted model", "learning"),
    "first_score": _score_on_g("score of the first model", lambda run: run.outcome.first_score),
    "final_score": _score_on_g("score of the final model", lambda run: run.outcome.final_score),
    "best_score": _score_on_g(
        "score of the best model",
        lambda run: max([run.outcome.first_score, *(score for _, score in run.scores)]),
        "The first model and all accepted models count.",
    ),
    "first_loss": _loss_on_g("first", lambda run: _finite(run.outcome.first_loss)),
    "final_loss": _loss_on_g("final", lambda run: _finite(run.outcome.final_loss)),
    "accepted": Measure(
        "accepted models", NUMBER, None, learning=lambda run: run.outcome.accepted_count
    ),
    "rejected": Measure(
        "rounds without a new model",
        NUMBER,
        None,
        detail="Their candidate was rejected, or never came.",
        learning=lambda run: run.outcome.rejected_count,
    ),
    "test_score": _score_on_t(
        "score of the final model", lambda run: run.on_test.coalition if run.on_test else None
    ),
    "test_auroc": _score_on_t("AUROC of the final model", lambda run: run.score_auroc()),
    "test_recall": _score_on_t(
        "recall of the worst class",
        lambda run: min(run.on_test.recalls.values(), default=None) if run.on_test else None,
    ),
    "trigger_rate": Measure(
        "success of the backdoor on the test set T",
        SCORE,
        "lower",
        detail="It is the share of the targeted patients who get the attacker's class.",
        measured_on="T",
        missing="no backdoor was tested",
        learning=lambda run: run.on_test.triggered if run.on_test else None,
    ),
    **_baseline(
        "global", "Its model is trained on the validation set G. A guide adds the root set."
    ),
    **_baseline("local", "It is the mean of hospitals that train on their own patients."),
    **_baseline(
        "local_with_global",
        "It is the mean of hospitals that train on their own patients and on G. A guide adds the "
        "root set.",
    ),
    **_baseline(
        "pooled",
        "Its model is trained on the patients of all hospitals. A guide adds the root set.",
    ),
    "test_gain": replace(
        _score_on_t("gain of the coalition", _compute_gain),
        quantity=SCORE.difference,
        detail="It is the final model's score minus that of the baseline 'hospital with G'.",
    ),
    "epsilon": Measure(
        "privacy loss ε",
        NUMBER,
        "lower",
        detail="It is the largest loss of any record or hospital.",
        missing="training was not private",
        learning=_compute_epsilon,
    ),
    "mean_score": _score_on_g(
        "average score of all rounds",
        lambda run: _mean([score for _, score in run.scores]),
        "Each round counts the model that was accepted last.",
    ),
    "lowest_score": replace(
        _score_on_g(
            "lowest score under attack",
            lambda run: min(run.list_attacked_scores(), default=None),
            "The rounds from the first poisoned update on count.",
        ),
        missing="no update was poisoned",
    ),
}

_UPDATES: Final = {
    "honest_count": Measure(
        "honest updates submitted", NUMBER, None, learning=lambda run: run.honest.submitted
    ),
    "honest_rejected": Measure(
        "honest updates in rejected candidates",
        NUMBER,
        "lower",
        learning=lambda run: run.honest.rejected,
    ),
    "false_alarm_rate": Measure(
        "share of honest updates in rejected candidates",
        RATE,
        "lower",
        detail="Updates that were refused or left out are in no candidate.",
        missing="no honest update was submitted",
        learning=lambda run: run.honest.share(run.honest.rejected),
    ),
    "honest_left_out": Measure(
        "honest updates left out of every candidate",
        NUMBER,
        "lower",
        learning=lambda run: run.honest.left_out,
    ),
    "honest_over_bound": Measure(
        "honest updates clipped to the norm bound",
        NUMBER,
        "lower",
        full=lambda run: run.honest.over_bound,
    ),
    "honest_over_rate": Measure(
        "share of honest updates above the norm bound",
        RATE,
        "lower",
        detail="A filter by norm would lose them.",
        missing="no honest update was submitted",
        full=lambda run: run.honest.share(run.honest.over_bound),
    ),
    "poisoned_count": Measure(
        "poisoned updates submitted", NUMBER, None, learning=lambda run: run.poisoned.submitted
    ),
    "poisoned_accepted": Measure(
        "poisoned updates in accepted models",
        NUMBER,
        "lower",
        learning=lambda run: run.poisoned.accepted,
    ),
    "detection_rate": Measure(
        "share of poisoned updates kept out of the model",
        RATE,
        "higher",
        detail="An update that a rule such as the median only outweighs is not kept out.",
        missing="no update was poisoned",
        learning=_compute_detection,
    ),
    "poisoned_over_bound": Measure(
        "poisoned updates above the norm bound",
        NUMBER,
        None,
        full=lambda run: run.poisoned.over_bound,
    ),
    "poisoned_over_rate": Measure(
        "share of poisoned updates above the norm bound",
        RATE,
        "higher",
        detail="A filter by norm would catch them.",
        missing="no update was poisoned",
        full=lambda run: run.poisoned.share(run.poisoned.over_bound),
    ),
    "forged_updates": Measure(
        "updates with a forged norm proof", NUMBER, None, full=lambda run: len(run.forged)
    ),
    "forged_refused": Measure(
        "updates refused for a forged norm proof",
        NUMBER,
        None,
        full=lambda run: sum(bool(row.refused_by) for row in run.forged),
    ),
    "longest_honest": Measure(
        "largest norm of an honest update", NUMBER, None, learning=lambda run: run.honest.longest
    ),
    "accused": Measure(
        "hospitals convicted by their own signatures",
        NUMBER,
        None,
        full=lambda run: len(run.outcome.accused),
    ),
    "quarantined_honest": Measure(
        "honest hospitals that were quarantined",
        NUMBER,
        "lower",
        learning=lambda run: len(run.outcome.quarantined_honest),
    ),
}

_COSTS: Final = {
    "simulated_us": Measure(
        "simulated time of the last event", TIME, "lower", full=lambda run: run.outcome.time_us
    ),
    "round_us": Measure(
        "simulated time per block",
        TIME,
        "lower",
        missing="no block was decided",
        missing_is_failure=True,
        full=lambda run: _mean(run.list_block_times()),
    ),
    "busy_us": Measure(
        "simulated computing time of all hospitals",
        TIME,
        "lower",
        full=lambda run: sum(row.busy_us for row in run.outcome.instances),
    ),
    "signatures": Measure(
        "signatures made",
        NUMBER,
        "lower",
        full=lambda run: sum(row.signature_count for row in run.outcome.instances),
    ),
    **dict(map(_stage, Work)),
    "check_peer_us": Measure(
        "simulated time per hospital spent on verifying norm proofs",
        TIME,
        "lower",
        full=lambda run: run.sum_stage(Work.CHECK) // max(1, len(run.outcome.instances)),
    ),
    **dict(map(_stage, Purpose)),
}

_VOTES: Final = {
    "honest_models": Measure(
        "honest models",
        NUMBER,
        None,
        detail="They are the rounds with updates, none of which is poisoned.",
        learning=lambda run: run.votes.honest,
    ),
    "lost_models": Measure(
        "honest models lost",
        NUMBER,
        "lower",
        detail="They were rejected, split the vote, or never came to a vote.",
        learning=lambda run: run.votes.lost,
    ),
    "lost_rate": Measure(
        "share of honest models lost",
        RATE,
        "lower",
        missing="no model was honest",
        learning=lambda run: _share(run.votes.lost, run.votes.honest),
    ),
    "poisoned_models": Measure(
        "poisoned models",
        NUMBER,
        None,
        detail="They are the rounds with a poisoned update.",
        learning=lambda run: run.votes.poisoned,
    ),
    "adopted_models": Measure(
        "poisoned models adopted",
        NUMBER,
        "lower",
        detail="A poisoned update counts even if a rule such as the median outweighs it.",
        learning=lambda run: run.votes.adopted,
    ),
    "adopted_rate": Measure(
        "share of poisoned models adopted",
        RATE,
        "lower",
        missing="no update was poisoned",
        learning=lambda run: _share(run.votes.adopted, run.votes.poisoned),
    ),
    "accepted_rate": Measure(
        "share of accepted models",
        RATE,
        None,
        detail="Each round counts, also one without a candidate or a decision.",
        missing="nobody was asked for a verdict",
        protocol=lambda run: run.accepted_share,
    ),
}

TOPICS: Final[Mapping[str, Mapping[str, Measure]]] = {
    "Agreement": _AGREEMENT,
    "The model": _MODEL,
    "Updates": _UPDATES,
    "Costs": _COSTS,
    "Votes": _VOTES,
}
"""The measures under the headings of their reference page."""

MEASURES: Final[Mapping[str, Measure]] = MappingProxyType(
    {name: measure for topic in TOPICS.values() for name, measure in topic.items()}
)
"""Every measure by its name."""


def find_measure(name: str | None) -> Measure:
    """Return the definition of a measure in stored results; an unknown one is a plain number."""
    return MEASURES.get(name or "") or Measure(name or "the measure", NUMBER, None)


def measures_of(fidelity: Fidelity) -> tuple[str, ...]:
    """The names of the measures that a fidelity computes, in the order of a row."""
    return tuple(name for name, each in MEASURES.items() if fidelity in each.fidelities)
