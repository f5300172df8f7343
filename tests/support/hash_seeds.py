"""Results that must be equal in every process, whatever its hash seed and order of sets.

    python -m tests.support.hash_seeds FOLDER

computes everything in `WORK`, leaves the runs of `SHORT` in the folder, and prints one JSON object.
`tests.simulation.engine.test_determinism` starts two such processes with other hash seeds.
"""

import json
import os
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import numpy as np

from tclearn.analysis.exploration.limits import Limit
from tclearn.analysis.exploration.schedules.sampling import prepare_testbed
from tclearn.config.networks.network import NetworkSection
from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import sha256
from tclearn.fl.data import Dirichlet, Samples, breast_cancer, samples_digest
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.models.model_files import to_bytes
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.loading.scenario import library, load, resolved_yaml, scenario_digest
from tclearn.simulation.consensus_only.minimise import trace_lines
from tclearn.simulation.consensus_only.trial import PROTOCOLS, Trial, build_trial
from tclearn.simulation.engine.network.network import RoutedNetwork
from tclearn.simulation.engine.network.partitions import collect_disturbances
from tclearn.simulation.engine.network.topology import Routes, build_graph
from tclearn.simulation.engine.simpy_clock import SimpyClock
from tclearn.studies.execution.replication import protocol_row
from tests.support.exploration import attacked, explored, system
from tests.support.one_call import split
from tests.support.program import one_object, tclearn
from tests.support.studies import full_row
from tests.support.trials import MINUTE_US, coalition, faults

LOSSY = ("--set", "network={loss: 20 %, tcp: false, retransmit: never}")
CRASHES = (
    "faults=[{kind: crash, hospital: hospital-2, at: 100 ms, recover: 2 s}, "
    "{kind: crash, hospital: hospital-3, at: 3 s, recover: 4 s}]"
)
NO_BASELINES = ("--set", "training.baselines=none")
SHORT = {
    "quickstart": ("--set", "rounds=5", "--set", "training.epochs=1"),
    "fedavg": ("--set", "rounds=2"),
    "majority-twin": NO_BASELINES,
    "crash-recover": ("--set", "rounds=4", *LOSSY, "--set", CRASHES),
    "pbft-view-change": ("--set", "rounds=2", *NO_BASELINES),
}
"""Short runs that cover a poisoner, FedAvg, a fork, crashes with loss, and view changes."""


def scenarios() -> object:
    found = [(entry.name, load(entry.name)) for entry in library()]
    return [[name, scenario_digest(each).hex(), resolved_yaml(each)] for name, each in found]


def routes() -> object:
    scenario = Scenario.model_validate(
        {"scenario": "x", "hospitals": 30, "network": {"graph": "random-regular", "degree": 4}}
    )
    graph = build_graph(scenario.network, scenario.hospitals, 5)
    ways = Routes(graph)
    return [list(graph.edges), [repr(ways.between(a, b)) for a in graph for b in graph]]


def arrivals() -> object:
    """The arrival time of each message on a partitioned ring network."""
    scenario = load("majority-twin", ["network.graph=ring"])
    clock = SimpyClock()
    network: RoutedNetwork[int] = RoutedNetwork(
        clock,
        build_graph(scenario.network, scenario.hospitals, scenario.seed),
        scenario.network,
        seed=scenario.seed,
        disturbances=collect_disturbances(scenario.faults),
    )
    heard: list[str] = []

    def listen(receiver: Any) -> Callable[[Any, Any], None]:
        return lambda sender, message: heard.append(f"{clock.now_us} {sender} {receiver} {message}")

    for each in scenario.instances:
        network.connect(each, listen(each))
    for number in range(20):
        for sender in scenario.instances:
            for receiver in scenario.instances:
                if sender != receiver:
                    network.send(sender, receiver, number, 100)
    clock.play()
    assert len(heard) == 20 * 6 * 5
    return [heard, str(network.traffic())]


def trials() -> object:
    trial_faults = faults(
        {"kind": "twin", "hospital": "h02"},
        {"kind": "mutate", "hospital": "h03", "probability": 0.5},
        {"kind": "partition", "groups": [["h01", "h02"], ["h04", "h02/twin"]], "heal": "1 s"},
    )
    lossy = NetworkSection.model_validate({"loss": "20 %", "retransmit": "never"})
    results = []
    for protocol in PROTOCOLS:
        trial = Trial(coalition(5), protocol, lossy, trial_faults, 11, 2, MINUTE_US, mode="judged")
        lines, outcome = trace_lines(trial)
        findings = {str(which): finding.reason for which, finding in outcome.findings.items()}
        decided = {
            name: [(each.slot, each.value.hex(), each.time_us) for each in decisions]
            for name, decisions in outcome.decisions.items()
        }
        seen = [outcome.event_count, outcome.size_bytes, sorted(outcome.culprits)]
        results.append([lines, decided, findings, seen])
    return results


def exploration() -> object:
    _, broken = explored(system("pbft", 4), 2, 1, Limit(cases=100))
    _, sound = explored(system("scp", 4), 1, 2, Limit(cases=10))
    assert "Property.AGREEMENT" in repr(broken.found)
    counts = [(each.coverage.size, each.coverage.explored) for each in (broken, sound)]
    run, coverage = attacked(prepare_testbed(system("scp", 4)), 2, 200)
    return [repr(broken.found), counts, str(run.schedule()), repr(coverage)]


def rows() -> object:
    """The result rows of study replications, at `protocol` and at `full` fidelity."""
    lies = [
        {"kind": "equivocate", "hospital": "hospital-4"},
        {"kind": "poison", "hospital": "hospital-2", "attack": "gaussian"},
    ]
    result_rows: list[object] = []
    for name in ("majority", "pbft", "scp"):
        keys: dict[str, Any] = {"hospitals": 7, "rounds": 3, "protocol": {"name": name}}
        scenario = Scenario.model_validate({"scenario": "s", "faults": lies, **keys})
        result_rows.append(protocol_row(build_trial(scenario)))
    keys = {"hospitals": 4, "rounds": 2, "model": {"kind": "logistic"}}
    keys["training"] = {"scheme": "fedavg", "epochs": 1}
    return [
        *result_rows,
        full_row(Scenario.model_validate({"scenario": "s", "faults": lies, **keys})),
    ]


def division() -> object:
    cohort = split(
        breast_cancer(),
        5,
        Dirichlet(0.5),
        global_ppm=200_000,
        local_ppm=250_000,
        seed=3,
    )
    return [samples_digest(share.train).hex() for share in cohort.shares]


def weights() -> object:
    """The digests of two trained models."""
    pin()
    features = np.random.Generator(np.random.PCG64(1)).normal(size=(90, 30)).astype(np.float32)
    samples = Samples(features, (features[:, 0] > 0).astype(np.int64))
    digests = []
    for spec in (ModelSpec("logistic", 30, 2), ModelSpec("mlp", 30, 2, (16,))):
        start = initial_weights(spec, 2**63 - 1)
        trained = train(spec, start, samples, TrainingSpec(20, 16, 0.1, 0.5), 2**63 - 1)
        digests.append(sha256(to_bytes(trained)).hex())
    return digests


def run(folder: Path, name: str, *words: str) -> dict[str, Any]:
    """Run a library scenario, and return its JSON output."""
    signer = {"TCLEARN_SIGNATURES": os.environ.get("TCLEARN_SIGNATURES", "auto")}
    given: list[str | Path] = ["run", name, *SHORT[name], *words, "--json", "--out", folder]
    done = tclearn(*given, cwd=folder.parent, variables=signer)
    assert done.returncode in (0, 1), done.stderr  # a shorter run may miss what is expected
    return one_object(done.stdout)


WORK: Mapping[str, Callable[[], object]] = {
    each.__name__: each
    for each in (scenarios, routes, arrivals, trials, exploration, rows, division, weights)
}
"""The computations to compare in addition to the runs, by name."""


def main(folder: Path) -> None:
    """Compute everything, and print it."""
    runs = {name: run(folder / name, name) for name in SHORT}
    results = {name: compute() for name, compute in WORK.items()}
    sys.stdout.write(json.dumps({"runs": runs, **results}))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
