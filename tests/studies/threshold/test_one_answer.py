"""A study, `threshold`, `quorums` and brute force find one threshold, and a run shows it."""

import json
import random
from itertools import combinations, pairwise

import pytest

from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.loading.scenario import parse
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.engine.findings import Status
from tclearn.studies.execution.task import replication_seed
from tclearn.studies.threshold.break_scenarios import run_ledger_break
from tclearn.studies.threshold.memberships import list_memberships
from tests.support.campaign import tries
from tests.support.networks import IDEAL
from tests.support.program import called
from tests.support.studies import Here, planned, run
from tests.support.thresholds import measure_ledger

pytestmark = pytest.mark.slow

NAMES = ("arlon", "bruges", "ghent", "site-2", "site-10", "ypres")
ONCE_WRONG = (9, 22, 33)
"""False quorum sets; disjoint quorums; a slow star whose hub is not the first by name."""
DELAYS = (
    {},
    {"latency": {"distribution": "uniform", "low": "5 s", "high": "7 s"}},
    {"gst": "8 s", "before_gst": {"latency": {"distribution": "constant", "value": "20 s"}}},
)


def draw_quorum_set(rng, names):
    names = rng.sample(names, len(names))
    inner = [draw_quorum_set(rng, names[:3])] if len(names) > 3 and rng.random() < 0.5 else []
    validators = names[3:] if inner else names
    entries = len(validators) + len(inner)
    threshold = min(entries, entries // 2 + rng.choice([0, 1, 1, 1, 1, 1, 1, 2]))
    return {"threshold": threshold, "validators": validators, "inner_sets": inner}


def draw_coalition(seed):
    rng = random.Random(seed)
    names = rng.sample(NAMES, rng.randint(4, 6))
    sets = {"default": draw_quorum_set(rng, names)}
    for name in rng.sample(names, rng.choice([0, 0, 1, 2])):
        sets[name] = draw_quorum_set(rng, rng.sample(names, rng.randint(3, len(names))))
    graph = rng.choice(["complete", "complete", "star", "ring"])
    network = {"graph": graph, "relays_when_crashed": rng.random() < 0.3, **rng.choice(DELAYS)}
    return {
        "hospitals": names,
        "rounds": 3 if "gst" in network else 1,
        "time_limit": "20 min",
        "signature": "Ed25519",
        "model": "logistic",
        "training": {"steps": 2},
        "protocol": {"name": "scp", "quorum_sets": sets},
        "network": network,
    }


def list_subsets(names):
    return [set(subset) for size in range(len(names) + 1) for subset in combinations(names, size)]


def satisfies(names, quorum_set):
    inner = sum(satisfies(names, inner_set) for inner_set in quorum_set["inner_sets"])
    return len(names.intersection(quorum_set["validators"])) + inner >= quorum_set["threshold"]


class BruteForce:
    """The definitions, tried on every subset of the hospitals."""

    def __init__(self, coalition):
        self.names = names = coalition["hospitals"]
        self.sets = coalition["protocol"]["quorum_sets"]
        network = coalition["network"]
        self.links = {
            "complete": list(combinations(names, 2)),
            "star": [(names[0], name) for name in names[1:]],
            "ring": list(pairwise([*names, names[0]])),
        }["complete" if network["relays_when_crashed"] else network["graph"]]

    def fewest(self, can):
        """The size of the smallest set with a power; at least one hospital stays honest."""
        return next((len(faulty) for faulty in list_subsets(self.names)[:-1] if can(faulty)), None)

    def list_quorums(self, among, excused=frozenset()):
        return [
            quorum
            for quorum in list_subsets(among)
            if all(
                satisfies(quorum, self.sets.get(name, self.sets["default"]))
                for name in quorum - excused
            )
        ]

    def find_deciding(self, among):
        return set().union(*self.list_quorums(among))

    def find_island(self, name, running):
        island = {name}
        for _ in running:
            island |= {end for link in self.links if island & {*link} for end in link} & running
        return island

    def find_stuck(self, crashed):
        running = {*self.names} - crashed
        islands = {name: self.find_island(name, running) for name in running}
        return {name for name in running if name not in self.find_deciding(islands[name])}

    def blocks(self, silent):
        return not self.find_deciding({*self.names} - silent)

    def breaks_termination(self, crashed):
        """Termination excuses a hospital whose quorums have crashed, while others have one."""
        awaited = self.find_deciding({*self.names} - crashed)
        return not awaited or bool(awaited & self.find_stuck(crashed))

    def forks(self, liars, *, with_false_slices=True):
        quorums = self.list_quorums(self.names, liars if with_false_slices else frozenset())
        sides = [quorum - liars for quorum in quorums if quorum - liars]
        return any(one.isdisjoint(other) for one, other in combinations(sides, 2))


def study_threshold(coalition, fault, of, folder):
    study = {
        "study": of,
        "scenario": coalition,
        "faulty": {"count": "all", "fault": fault},
        "question": {"kind": "threshold", "of": of},
        "replications": 1,
    }
    (threshold,) = run(planned(as_yaml(study)), Here(), folder / of)["thresholds"]
    assert threshold["decided"]
    return threshold


@pytest.mark.campaign
@pytest.mark.parametrize("seed", sorted({*range(tries(3, 25)), *ONCE_WRONG}))
def test_all_ways_to_ask_give_one_threshold_and_a_run_shows_it(seed, tmp_path):
    coalition = draw_coalition(seed)
    text = as_yaml({"scenario": "drawn", "seed": seed, **coalition})
    scenario = parse(text, "drawn")
    brute = BruteForce(coalition)
    rows = measure_ledger(scenario, tmp_path, "halt", "fork")
    (tmp_path / "drawn.yaml").write_text(text)
    smallest = json.loads(called("quorums", tmp_path / "drawn.yaml", "--json")[1])["smallest"]

    forking = brute.fewest(brute.forks)
    halting = study_threshold(coalition, {"kind": "crash", "at": "0 s"}, "termination", tmp_path)
    broken = halting["interval"][1]
    assert (len(halting.get("stranding", ())) or broken) == brute.fewest(brute.find_stuck)
    assert rows["halt"].breaks == brute.fewest(brute.find_stuck)
    # Only where quorums are disjoint can SCP leave a hospital behind; the last test shows how.
    is_left_behind = forking == 0 and halting["agrees"] is False
    expected = brute.fewest(brute.breaks_termination)
    assert broken == expected or (is_left_behind and broken < expected)
    assert rows["halt"].stops_all == brute.fewest(brute.blocks)
    assert smallest["blocking"]["upper"] == (rows["halt"].stops_all or len(brute.names))

    assert (
        study_threshold(coalition, {"kind": "split"}, "agreement", tmp_path)["interval"][1]
        == forking
    )
    assert rows["fork"].breaks == forking
    assert smallest["splitting_whole"]["upper"] == forking

    # The certificates of a full run count only the quorum sets on the ledger.
    certified = brute.fewest(lambda liars: brute.forks(liars, with_false_slices=False))
    (members,) = list_memberships(scenario)
    for failure, attacker_count in ("halt", rows["halt"].breaks), ("fork", certified):
        assert (rows[failure].decided, rows[failure].agrees) == (True, True)
        if attacker_count is not None:
            shown = run_ledger_break(scenario, members, failure, rows[failure])
            assert (shown.has_failed, shown.attacker_count) == (True, attacker_count)


def test_scp_leaves_a_hospital_behind_whose_quorum_decides_without_blocking_it():
    # Bruges is a quorum alone. Ghent follows it, and stops nominating before it accepts a value.
    # Arlon needs that acceptance to begin a ballot, and the two are too few for it to follow them.
    coalition = draw_coalition(96)
    coalition["network"] |= IDEAL  # on which this seed has that order of messages
    crash = {"kind": "crash", "hospital": "site-2", "at": "0 s"}
    keys = {"scenario": "drawn", "seed": replication_seed(42, 0), "faults": [crash]}
    outcome = run_trial(build_trial(parse(as_yaml({**keys, **coalition}), "drawn")))
    assert "arlon" not in BruteForce(coalition).find_stuck({"site-2"})
    assert {name for name, decided in outcome.decisions.items() if decided} == {"bruges", "ghent"}
    assert outcome.findings[Property.COMMIT_AFTER_PREPARE].status is Status.HELD
