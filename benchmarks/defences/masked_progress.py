"""The masked rounds that are lost to saboteurs, and to outages alone.

    python -m benchmarks.defences.masked_progress sabotage [--hospitals 7] [--saboteurs 1 2]
        [--turns 3]
    python -m benchmarks.defences.masked_progress outages [--hospitals 4 7 10] [--seeds 5]
        [--rolling]

Saboteurs are the hospitals 1, 3 and so on, so that they lead the first key exchange. Each hospital
leads `--turns` rounds, and the rounds after the first two turns are also counted apart. A model of
an honest leader that is voted down does not count as lost.
"""

import argparse
import json
import sys
from collections.abc import Iterator, Sequence
from itertools import groupby, product
from random import Random
from typing import Any

from tclearn.loading.scenario import parse
from tclearn.simulation.engine.findings import Invariant
from tclearn.studies.execution.replication import full_outcome

SCENARIO = {
    "scenario": "masked-progress",
    "signature": "Ed25519",
    "model": "logistic",
    "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
    "proof": {"norm_bound": 0.5},
    "protection": {"aggregation": "masking"},
}
PLANS = (
    "false-update",
    "two-answers",
    "common-mask",
    "false-shares",
    "partial-seeds+false-update",
    "false-keys",
    "covert-keys",
    "small-epoch",
    "false-epoch",
    "false-keys+small-epoch+common-mask",
    "covert-keys+small-epoch",
)
OUTAGE_ROUNDS = 10


def find_losses(settings: dict[str, Any], saboteurs: Sequence[str] = ()) -> list[bool]:
    """Whether each round of a run was lost; stops if any other invariant than `learning` broke."""
    outcome = full_outcome(parse(json.dumps(SCENARIO | settings), "masked-progress.yaml"))
    broken = set(outcome.unexpected) - {Invariant.LEARNING}
    if broken or not set(outcome.accused) <= set(saboteurs):
        raise SystemExit(f"{settings}: broke {sorted(broken)}, accused {sorted(outcome.accused)}")
    return [
        row.loss is not None and (not row.loss.cause.had_candidate or row.proposer in saboteurs)
        for row in outcome.rounds
        if row.ends_round
    ]


def measure_sabotage(options: argparse.Namespace) -> Iterator[str]:
    """Yield a row for each size, number of saboteurs and plan; each row has a seed of its own."""
    yield "| hospitals | saboteurs | tactics | lost | after two turns | rounds |"
    cells = product(options.hospitals, options.saboteurs, options.plans)
    for seed, (count, saboteur_count, plan) in enumerate(cells, options.first_seed):
        if 3 * saboteur_count >= count:
            continue
        saboteurs = [f"hospital-{2 * number + 1}" for number in range(saboteur_count)]
        fault = {"kind": "sabotage", "hospital": saboteurs, "tactics": plan.split("+")}
        settings = {"seed": seed, "hospitals": count, "rounds": options.turns * count}
        settings["protocol"] = {"name": "pbft"}  # the cheapest to simulate
        if "epoch" in plan:
            # The worst period: keys are due whenever the first saboteur leads.
            settings["protection"] = {"aggregation": "masking", "rekey_every": count - 1}
        losses = find_losses(settings | {"faults": [fault]}, saboteurs)
        shares = f"{_share(losses)} | {_share(losses[2 * count :])}"
        picture = "".join("x" if is_lost else "." for is_lost in losses)
        yield f"| {count} | {saboteur_count} | {plan} | {shares} | {picture} |"


def draw_outages(count: int, seed: int) -> dict[str, Any]:
    """A run with late starters, a later crash, a partition and lost messages."""
    rng = Random(f"{count}/{seed}")  # noqa: S311 (draws faults, not secrets)
    order = rng.sample(range(1, count + 1), count)
    tolerated = (count - 1) // 3
    faults: list[dict[str, Any]] = [
        {"kind": "crash", "hospital": late, "at": "0 s", "recover": f"{rng.randint(1, 6000)} ms"}
        for late in order[: rng.randint(0, tolerated)]
    ]
    crash_ms, cut_ms = rng.randint(1, 8000), rng.randint(1, 8000)
    faults.append({"kind": "crash", "hospital": order[-1], "at": f"{crash_ms} ms"})
    if rng.choice((True, False)):
        faults[-1]["recover"] = f"{crash_ms + rng.randint(100, 10_000)} ms"
    rng.shuffle(order)
    span = {"start": f"{cut_ms} ms", "heal": f"{cut_ms + rng.randint(100, 5000)} ms"}
    faults.append({"kind": "partition", "groups": [order[:tolerated], order[tolerated:]], **span})
    network = {"loss": rng.choice(("0 %", "1 %", "3 %")), "tcp": False, "uplink": "unlimited"}
    sizes = {"hospitals": count, "rounds": OUTAGE_ROUNDS}
    return {"seed": seed, **sizes, "faults": faults, "network": network}


def draw_rolling_outages(count: int, seed: int) -> dict[str, Any]:
    """A run in which as many start late as a quorum can spare, and then another stays down."""
    rng = Random(f"{count}/{seed}")  # noqa: S311 (draws faults, not secrets)
    crashed, *late = rng.sample(range(1, count + 1), (count - 1) // 3 + 1)
    start_ms = rng.randint(3000, 5000)
    faults = [
        {"kind": "crash", "hospital": late, "at": "0 s", "recover": f"{start_ms} ms"},
        {"kind": "crash", "hospital": crashed, "at": f"{start_ms + rng.randint(1, 2000)} ms"},
    ]
    return {"seed": seed, "hospitals": count, "rounds": OUTAGE_ROUNDS, "faults": faults}


def measure_outages(options: argparse.Namespace) -> Iterator[str]:
    """Yield a row for each size."""
    yield "| hospitals | lost | most in a row | by seed |"
    seeds = range(options.first_seed, options.first_seed + options.seeds)
    draw = draw_rolling_outages if options.rolling else draw_outages
    for count in options.hospitals:
        runs = [find_losses(draw(count, seed)) for seed in seeds]
        share = _share([is_lost for losses in runs for is_lost in losses])
        streak = max(sum(group) for losses in runs for _, group in groupby(losses))
        yield f"| {count} | {share} | {streak} | {' '.join(str(sum(losses)) for losses in runs)} |"


def _share(losses: Sequence[bool]) -> str:
    return f"{sum(losses)} of {len(losses)}"


def main() -> None:
    """Measure and print."""
    measures = {"sabotage": measure_sabotage, "outages": measure_outages}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("cause", choices=measures)
    parser.add_argument("--hospitals", type=int, nargs="+", default=[4, 7, 10])
    parser.add_argument("--saboteurs", type=int, nargs="+", default=[1, 2])
    parser.add_argument("--plans", nargs="+", default=PLANS, help="tactics, joined by +")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--rolling", action="store_true", help="one outage after the other")
    parser.add_argument("--first-seed", type=int, default=8800)
    options = parser.parse_args()
    for line in measures[options.cause](options):
        sys.stdout.write(f"{line}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
