"""The time of a round over Linux's TCP, divided by the simulated time of the same scenario.

    sudo .venv/bin/python -m benchmarks.performance.testbed [--cases main limits] [--rounds N]

It needs Linux, root and iproute2. Each case is simulated on the ideal network, with an uplink
alone, and on the default network at its rate, with a cost profile in which computing is instant.
The consensus nodes then exchange messages of the same sizes over real connections (`hospitals`), in
a network of their own (`namespaces`, `delay_line`). A time is the mean of all rounds but the first.

A case can also be given as HOSPITALS,PROTOCOL,UPDATE_KB,DELAY_MS,MBIT_PER_S[,LOSS_PERCENT].

Waiting for a core makes the testbed slower than a network would be, so its two processes ask for
real-time priority. The last column is the time for which they still waited, as the kernel counts
it, plus the time that a hypervisor took from the cores, as a share of the case's duration. A case
with more than 5 % is marked as busy. That column does not show the
time in which the nodes compute, or other programs' use of the processor's caches.
"""

import argparse
import asyncio
import json
import os
import sys
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields
from itertools import combinations, islice
from math import sqrt
from pathlib import Path
from statistics import fmean, median_low
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import tclearn
from tclearn.config.networks.network import IDEAL_NETWORK
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.coalition.costs import CostProfile
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.stored.walk import walk_sound

from .hospitals import UPDATE, Workload, play_rounds
from .machine import find_missing_requirement, read_waited_s, real_time_priority

BUSY: Final = 0.05
"""The share of its time that a case may wait for a core."""
_ROUND_S_MAX: Final = 120
_SETTINGS: Final = ((), ("uplink",), ("uplink", "downlink", "tcp"))
"""The keys of `network` in which each simulation of a case differs from the ideal network."""
_COLUMNS: Final = (
    "hospitals",
    "protocol",
    "update, kB",
    "delay, ms",
    "link, Mbit/s",
    "loss, %",
    "real s",
    "ratio on the ideal network",
    "with an uplink alone",
    "on the default network",
    "waited for a core",
)


class Case(NamedTuple):
    """A coalition whose links are all alike."""

    hospital_count: int
    protocol: str
    update_kb: int
    """The approximate size of an update."""
    delay_ms: int
    """The one-way delay."""
    mbit_per_s: int
    """The rate of each uplink and downlink."""
    loss_percent: float = 0
    """The share of packets that are lost at random, in each direction."""


CASES: Final = {
    "main": (
        Case(4, "scp", 4, 5, 10),
        Case(10, "pbft", 4, 100, 50),
        Case(6, "scp", 20, 15, 20),
        Case(8, "pbft", 50, 10, 25),
        Case(5, "scp", 150, 75, 50),
        Case(9, "scp", 200, 30, 40),
        Case(6, "pbft", 500, 40, 100),
        Case(10, "scp", 500, 10, 50),
        Case(4, "pbft", 1000, 100, 100),
        Case(5, "scp", 1000, 5, 50),
        Case(7, "pbft", 1000, 50, 100),
        Case(8, "pbft", 700, 80, 30),
    ),
    "limits": (
        Case(7, "pbft", 4, 25, 50, 1),
        Case(5, "scp", 100, 25, 50, 1),
        Case(4, "pbft", 500, 10, 50, 1),
        Case(4, "pbft", 5000, 10, 100),
        Case(4, "pbft", 5000, 50, 100),
    ),
}


def simulate(case: Case, round_count: int, folder: Path, keys: Sequence[str]) -> RunResult:
    """Run a case in the simulator, without checkpoints and with timeouts that never expire."""
    costs = folder / "costs.yaml"
    costs.write_text(json.dumps({field.name: 0 for field in fields(CostProfile)}), "utf-8")
    # An update has a signature, and four bytes for each of about (width + 17)² weights.
    width = max(1, round(sqrt(max(0, 1000 * case.update_kb - 3700) / 4 + 17**2) - 17))
    rate = f"{case.mbit_per_s} Mbit/s"
    network = {
        "latency": {"distribution": "constant", "value": f"{case.delay_ms} ms"},
        "loss": f"{case.loss_percent} %",
    }
    limits = {"uplink": rate, "downlink": rate, "tcp": True}
    timeouts = ("proposal_timeout", "vote_timeout", "round_timeout", "catch_up")
    scenario = {
        "scenario": "testbed",
        "hospitals": case.hospital_count,
        "rounds": round_count,
        "data": "breast-cancer",
        "model": {"kind": "mlp", "hidden": [width, width]},
        "validation": "none",
        "training": {"scheme": "fedavg", "steps": 1, "baselines": "none"},
        "protocol": {"name": case.protocol, **dict.fromkeys(timeouts, f"{2 * _ROUND_S_MAX} s")},
        "ledger": {"checkpoint_every": round_count + 1},
        "costs": str(costs),
        "network": {**IDEAL_NETWORK, **network} | {key: limits[key] for key in keys},
    }
    return tclearn.run(scenario, out=folder / "-".join(["run", *keys]), workers=1)


def describe_workload(run: RunResult) -> Workload:
    """Read the sizes of the messages from a run, and what decides SCP's leaders."""
    scenario, sizes = run.scenario, defaultdict(list)
    for event in run.events():
        if event["event"] == "send" and event["slot"] <= scenario.rounds:
            sizes[event["kind"]].append(event["bytes"])
    updates = run.stages[run.stages["stage"] == "update"]
    sizes[UPDATE].append(int(updates["size_bytes"].sum() // updates["message_count"].sum()))

    steps = islice(walk_sound(run.reference.directory), scenario.rounds)
    return Workload(
        tuple(map(NodeId, scenario.hospitals)),
        scenario.protocol,
        {kind: median_low(values) for kind, values in sizes.items()},
        [step.after.model.tensors for step in steps],
    )


def time_simulated_round(run: RunResult) -> float:
    """Return the simulated seconds of a round."""
    decided_s = defaultdict(list)
    for event in run.events():
        if event["event"] == "append" and event["height"] <= run.scenario.rounds:
            decided_s[event["at"]].append(event["time_us"] / 1e6)
    return _average_round(decided_s.values())


def time_real_round(case: Case, workload: Workload) -> tuple[float, float]:
    """Return the real seconds of a round, and the share of the time spent waiting for a core."""
    from .delay_line import delaying  # these two can be imported only on Linux
    from .namespaces import build_star

    names, loss = workload.hospitals, case.loss_percent / 100
    pairs = list(combinations(range(len(names)), 2))
    with (
        build_star(len(names), case.mbit_per_s) as star,
        real_time_priority(),
        delaying(star.delay_device, case.delay_ms / 1000, loss) as delay_pid,
    ):
        sockets = {}
        with ThreadPoolExecutor(len(pairs)) as pool:  # each handshake takes a round trip
            connections = pool.map(lambda pair: star.connect(*pair), pairs)
            for (first, second), (client, server) in zip(pairs, connections, strict=True):
                sockets[names[first], names[second]] = client
                sockets[names[second], names[first]] = server

        pids, limit_s = (os.getpid(), delay_pid), _ROUND_S_MAX * len(workload.leader_seeds)
        start_s, waited_before_s = time.monotonic(), read_waited_s(pids)
        decided_s = asyncio.run(asyncio.wait_for(play_rounds(workload, sockets), limit_s))
        waited_share = (read_waited_s(pids) - waited_before_s) / (time.monotonic() - start_s)
    return _average_round(decided_s), waited_share


def _average_round(decided_s: Iterable[Sequence[float]]) -> float:
    return fmean((times[-1] - times[0]) / (len(times) - 1) for times in decided_s)


def parse_cases(text: str) -> tuple[Case, ...]:
    """Read the name of a group of cases, or one case."""
    if text in CASES:
        return CASES[text]
    try:
        count, protocol, update_kb, delay_ms, rate, *loss = text.split(",")
        (loss_percent,) = map(float, loss or ["0"])
        case = Case(int(count), protocol, int(update_kb), int(delay_ms), int(rate), loss_percent)
    except ValueError:
        expected = f"{', '.join(CASES)} or a case such as 7,pbft,300,50,100"
        raise argparse.ArgumentTypeError(f"expected {expected}, found '{text}'") from None
    return (case,)


def main() -> None:
    """Print a Markdown table with one row for each case."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--cases", type=parse_cases, nargs="+", default=list(CASES.values()))
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    if options.rounds < 2:
        parser.error("--rounds: expected at least 2, since the first round is not timed")
    if missing := find_missing_requirement():
        sys.exit(f"the testbed needs {missing}")

    print(f"|{'|'.join(_COLUMNS)}|\n{'|---' * len(_COLUMNS)}|")
    busy_count = 0
    for case in (case for group in options.cases for case in group):
        with TemporaryDirectory() as folder:
            try:
                runs = [simulate(case, options.rounds, Path(folder), keys) for keys in _SETTINGS]
                simulated_s = [time_simulated_round(run) for run in runs]
                workload = describe_workload(runs[-1])
                real_s, waited_share = time_real_round(case, workload)
            except (tclearn.Error, OSError) as error:
                sys.exit(f"{','.join(map(str, case))} failed: {str(error) or 'it took too long'}")
        is_busy = waited_share > BUSY
        busy_count += is_busy
        shown = case._replace(update_kb=round(workload.sizes[UPDATE] / 1000))
        ratios = (f"{real_s / seconds:.2f}" for seconds in simulated_s)
        cells = [*map(str, shown[:-1]), f"{case.loss_percent:g}", f"{real_s:.3f}", *ratios]
        print(f"|{'|'.join(cells)}|{100 * waited_share:.1f} %{', busy' * is_busy}|", flush=True)
    if busy_count:
        print(
            f"The machine was busy in {busy_count} of the cases, so their real times may be too "
            "long. Repeat them on an idle machine.",
            file=sys.stderr,
        )


if __name__ == "__main__":
    main()
