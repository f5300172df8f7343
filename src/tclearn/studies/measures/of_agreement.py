"""The measures of agreement: its properties, its latency and its messages."""

from typing import Final

from .definition import (
    NUMBER,
    SIZE,
    TIME,
    Measure,
    define_status,
)

AGREEMENT: Final = {
    **define_status(
        "agreement", "no two non-Byzantine hospitals decide differently", "protocol", "full"
    ),
    **define_status(
        "validity", "every decision is justified at a non-Byzantine hospital", "protocol", "full"
    ),
    **define_status(
        "termination",
        "every correct hospital that is not stranded decides every slot in time",
        "protocol",
        "full",
    ),
    **define_status(
        "judgement",
        "no model is accepted or rejected against the verdicts of all correct hospitals",
        "protocol",
        heading="decision correctness",
    ),
    **define_status(
        "consistency", "no honest hospital contradicts itself or decides a slot twice", "protocol"
    ),
    **define_status(
        "accountability", "evidence incriminates only Byzantine hospitals", "protocol", "full"
    ),
    "latency_us": Measure(
        "latency",
        TIME,
        "lower",
        detail="The latency is the mean time until the last correct hospital decides a block.",
        missing="a correct hospital did not decide",
        missing_is_failure=True,
        protocol=lambda run: run.last_us,
    ),
    "first_us": Measure(
        "latency of the first decision",
        TIME,
        "lower",
        detail="It is the mean time until the first correct hospital decides a block.",
        missing="a block was never decided",
        missing_is_failure=True,
        protocol=lambda run: run.first_us,
    ),
    "two_thirds_us": Measure(
        "latency of two thirds of the hospitals",
        TIME,
        "lower",
        detail="It is the mean time until more than two thirds have decided a block.",
        missing="too few hospitals decided",
        missing_is_failure=True,
        protocol=lambda run: run.two_thirds_us,
    ),
    "messages": Measure(
        "number of messages sent",
        NUMBER,
        "lower",
        protocol=lambda run: run.outcome.message_count,
        full=lambda run: sum(sent.message_count for sent in run.outcome.traffic.values()),
    ),
    "bytes": Measure(
        "data sent",
        SIZE,
        "lower",
        protocol=lambda run: run.outcome.size_bytes,
        full=lambda run: sum(sent.size_bytes for sent in run.outcome.traffic.values()),
    ),
    "lost": Measure(
        "number of messages lost at random",
        NUMBER,
        "lower",
        protocol=lambda run: run.outcome.lost_count,
        full=lambda run: sum(sent.lost_count for sent in run.outcome.traffic.values()),
    ),
    "events": Measure(
        "number of messages and timers handled",
        NUMBER,
        "lower",
        protocol=lambda run: run.outcome.event_count,
    ),
    "end_us": Measure(
        "simulated duration of the run", TIME, "lower", protocol=lambda run: run.outcome.end_us
    ),
    "culprits": Measure(
        "number of hospitals convicted of equivocation",
        NUMBER,
        None,
        protocol=lambda run: len(run.outcome.culprits),
    ),
    "wrongly_convicted": Measure(
        "number of honest hospitals convicted of equivocation",
        NUMBER,
        "lower",
        protocol=lambda run: len(run.outcome.wrongly_convicted),
    ),
    # A run knows no prices; `incentives.price_fork` fills these two in for a cell that has some.
    "attack_cost": Measure(
        "cost of a fork to the attacker",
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
    **define_status("chain", "every non-Byzantine hospital's ledger is one unbroken chain", "full"),
}

VIEWS: Final = {
    "views": Measure(
        "number of views or ballots per decision",
        NUMBER,
        "lower",
        detail="A decision at the first attempt counts as 1. SCP's nomination is not counted.",
        missing="no honest hospital committed and decided some slot",
        missing_is_failure=True,
        protocol=lambda run: run.views,
    ),
}
