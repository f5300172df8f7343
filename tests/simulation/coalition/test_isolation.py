"""A hospital reaches no other hospital's secrets or patients, except through a few boundaries.

The tests search all objects that running hospitals refer to. They compare values, so they also find
a copy. The runs have `secrets: random`, because keys otherwise follow from the scenario's seed.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from functools import cache

import numpy as np
import pytest

from tclearn.fl.data.lazy_features import LazyFeatures
from tclearn.loading.data import read_data
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.hospital.hospital import Hospital
from tclearn.simulation.coalition.learning.training.own_training import OwnTraining
from tclearn.simulation.coalition.learning.training.prover import OwnRandomness
from tclearn.simulation.coalition.monitor.run_monitor import RunMonitor
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.coalition.state.private import OwnDisk
from tclearn.simulation.coalition.wire.restarts import Restarts
from tclearn.simulation.coalition.workers import Pending
from tclearn.simulation.engine.directory import MemoryRun
from tests.support.coalition_runs import QUICK
from tests.support.object_graph import walk

CLOCK = "now"
BOUNDARIES = {
    OwnTraining: "all hospitals train in one batch; its methods concern one instance",
    Pending: "a batch that has begun holds all its inputs; it gives only the instance's result",
    OwnRandomness: "proofs draw from the run's secret; it gives only digests for one instance",
    OwnDisk: "one store has the files of all; its methods concern one instance",
    LazyFeatures: "a large set of images is held once; the rows that it gives are searched",
    Restarts: "it stands for an exchange of nonces, and gives only public signatures",
    RunMonitor: "it sees all; a hospital knows it as an `Observer`, whose methods return nothing",
    CLOCK: "the clock has the events of all; the function `SharedContext.now` gives only the time",
}
"""Where the search stops, and why. ARCHITECTURE.md has the same list."""

PROOFS = "proof={norm_bound: 1.0}"
ARRIVALS = "data.arrivals={rounds_per_year: 1, first: 50 %}"
JOIN = "{kind: join, hospital: last, from_round: 1}"
ROTATE = "{kind: rotate, hospital: hospital-2, from_round: 2}"
IMAGES = ("data=centred-lesions", "rounds=1")
RUNS = {
    "plain": (),
    "proofs": (PROOFS, "rounds=1"),
    "masks": (PROOFS, "rounds=1", "protection={aggregation: masking}"),
    "threshold encryption": (PROOFS, "rounds=1", "protection={aggregation: he-threshold}"),
    "a join and a new key": ("hospitals=5", f"notices=[{JOIN}, {ROTATE}]"),
    "selection and a colluder": (
        "selection={}",
        "faults=[{kind: poison, hospital: last, attack: just-kept}]",
    ),
    "privacy": ("privacy={level: hospital, epsilon: 3}",),
    "experts, reviews and recalls": (
        "data.expert_fraction=10 %",
        "notices=[{kind: opinion, hospital: hospital-1, from_round: 1}]",
        "review={}",
        "recall={}",
    ),
    "arrivals": (ARRIVALS, "data.expert_fraction=10 %"),
    "images": IMAGES,
    "lazy images": IMAGES,
    "withdrawals and random salts": (
        "withdraw=[{patients: 20 %, from_round: 2}]",
        "data.random_salts=true",
    ),
}
each_run = pytest.mark.parametrize(
    "run", [pytest.param(name, marks=() if name == "plain" else pytest.mark.slow) for name in RUNS]
)
NOBODY = "no hospital"


def list_secrets(coalition, hospitals):
    """Yield the owner, the kind and the bytes of each secret that exists at this moment."""
    yield NOBODY, "secret of the run", coalition.secret
    for node in coalition.nodes:
        for key in (coalition.keys[node], *coalition.later_keys.get(node, ())):
            yield node, "voting key", key.seed
        yield node, "witness key", coalition.witness_keys[node].seed
    for node, secret in coalition.first_secrets.items():
        yield node, "first secret", secret
    for node, keys in coalition.sum_keys.items():
        yield node, "seed of a key share", keys.seed
        yield from ((node, "pairwise key", each) for each in keys.share.pairs.values())
    for hospital in hospitals:
        if (masks := hospital._incarnation.masks) is not None:
            yield hospital.node, "own mask", masks.own
            yield from ((hospital.node, "pairwise key", each) for each in masks.pairs.values())
    for node, records in coalition.data.hospitals.items() if coalition.data else ():
        for salts in (records.train.salts, records.local.salts):
            yield node, "record key", salts.key
            yield node, "salts of blocks", salts.source
        if records.salts.stored_secrets is not None:
            yield node, "salts of the round", records.salts.stored_secrets.current


def list_rows(scenario, coalition):
    """Yield the owner, the kind and the bytes of each private row of an array."""
    cohort = coalition.cohort
    sets = [(NOBODY, "T", cohort.test_set)]
    for node, share in zip(scenario.hospitals, cohort.shares, strict=True):
        sets += [(node, "training set", share.train), (node, "L", share.local)]
    for node, samples in zip(scenario.hospitals, cohort.expert_sets, strict=False):
        sets.append((node, "experts' set", samples))
    unprepared = read_data(scenario.data).measurements
    for owner, kind, samples in sets:
        for row in (*np.asarray(samples.features), *unprepared[samples.source_rows]):
            yield owner, kind, row.tobytes()
    for node, keys in coalition.sum_keys.items():
        yield from ((node, "key share", row.tobytes()) for row in keys.share.values)


def index_by_value(listed):
    """By value, its kind for each of its owners; a pairwise key has two."""
    index = defaultdict(dict)
    for owner, kind, value in listed:
        index[value][owner] = kind
    return dict(index)


def find_in(value, secrets, rows):
    """The entries of two indexes that one object contains."""
    if isinstance(value, bytes | bytearray):
        return [owners for secret, owners in secrets.items() if secret in value]
    if isinstance(value, LazyFeatures):
        value = np.asarray(value)
    if isinstance(value, np.ndarray) and value.ndim and value.size:
        held = (row.tobytes() for row in value.reshape(-1, value.shape[-1]))
        return [rows[each] for each in held if each in rows]
    return []


@dataclass
class Findings:
    leaks: dict = field(default_factory=dict)
    """By kind, a path from a hospital to what is not its own."""
    owned: set = field(default_factory=set)
    """Each hospital with each kind of value that it owns."""
    reached: set = field(default_factory=set)
    """The pairs in `owned` that the search has found."""

    def examine(self, hospital, boundaries, secrets, rows):
        def stops_at(each):
            return (CLOCK if each is hospital._shared.now else type(each)) in boundaries

        node = hospital.node
        entries = (*secrets.values(), *rows.values())
        self.owned |= {(node, owners[node]) for owners in entries if node in owners}
        for value, path in walk(hospital, stops_at):
            for owners in find_in(value, secrets, rows):
                if node in owners:
                    self.reached.add((node, owners[node]))
                else:
                    self.leaks.setdefault(min(owners.values()), f"{node}: {path}")


@cache
def search(run, without=None):
    """Search each hospital when it has opened a slot, and when it has decided one."""
    settings = ("secrets=random", "training.scheme=fedavg", "training.baselines=none", *RUNS[run])
    scenario = parse(QUICK, "quick.yaml", overrides=settings)
    with pytest.MonkeyPatch.context() as patch:
        if run == "lazy images":
            patch.setattr("tclearn.fl.data.dataset.EAGER_BYTES_MAX", 0)
        coalition = bootstrap(scenario)
    rows = index_by_value(list_rows(scenario, coalition))
    hospitals = set()
    findings = Findings()

    def search_after(method):
        def call(hospital, *arguments):
            result = method(hospital, *arguments)
            hospitals.add(hospital)
            if not findings.leaks:
                secrets = index_by_value(list_secrets(coalition, hospitals))
                findings.examine(hospital, BOUNDARIES.keys() - {without}, secrets, rows)
            return result

        return call

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Hospital, "open", search_after(Hospital.open))
        patch.setattr(Hospital, "decided", search_after(Hospital.decided))
        simulate(scenario, coalition, MemoryRun(), lambda _: None, lambda: None)
    assert all(each.replica.state.ended for each in hospitals)
    assert len(hospitals) == len(scenario.hospitals)
    return findings


@each_run
def test_no_hospital_reaches_the_secrets_or_patients_of_another(run):
    assert search(run).leaks == {}


@each_run
def test_the_search_finds_every_kind_of_a_hospitals_own_secrets_and_patients(run):
    assert search(run).reached == search(run).owned


@pytest.mark.slow
@pytest.mark.parametrize("boundary", BOUNDARIES)
def test_no_boundary_is_superfluous(boundary):
    # Only the keys of masks are on the disk.
    run = {OwnDisk: "masks", LazyFeatures: "lazy images"}.get(boundary, "plain")
    assert search(run, without=boundary).leaks
