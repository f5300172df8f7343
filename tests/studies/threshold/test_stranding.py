"""The row `halt` under uneven trust: the fewest silent hospitals that stop one honest hospital."""

import random
from itertools import combinations

import pytest

from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.loading.scenario import parse
from tclearn.studies.faults.placement import sets_of
from tclearn.studies.faults.stranding_sets import find_stranding_set
from tests.support.thresholds import measure_ledger


def trusting(hospitals, quorum_sets):
    protocol = {"name": "scp", "rule": "quorum-sets", "quorum_sets": quorum_sets}
    tree = {"scenario": "s", "hospitals": list(hospitals), "protocol": protocol}
    return parse(as_yaml(tree), "s")


def draw_quorum_set(rng, names):
    cut = rng.randint(1, len(names))
    inner = [draw_quorum_set(rng, names[cut:])] if len(names) > 4 > cut else []
    validators = names[:cut] if inner else names
    entries = len(validators) + len(inner)
    threshold = min(entries, entries // 2 + rng.choice([1, 1, 1, 1, 2]))
    return {"threshold": threshold, "validators": validators, "inner_sets": inner}


def draw_scenario(seed):
    rng = random.Random(seed)
    names = "abcdefg"[: rng.randint(4, 7)]
    core = names[: rng.randint(3, len(names))]
    sets = {each: {"threshold": len(core) // 2 + 1, "validators": list(core)} for each in core}
    for each in (*names[len(core) :], rng.choice(core)):
        sets[each] = draw_quorum_set(rng, rng.sample(names, rng.randint(3, len(names))))
    return trusting(names, sets)


def brute_force(sets):
    """The fewest silent hospitals that stop one other, and the fewest that stop all others."""
    one, everybody = [], []
    for count in range(len(sets)):
        for honest in map(frozenset, combinations(sets, len(sets) - count)):
            deciding = greatest_quorum(honest, sets)
            one += [count] * (deciding != honest)
            everybody += [count] * (not deciding)
    return min(one, default=None), min(everybody, default=None)


def measure_halt(scenario, folder):
    return measure_ledger(scenario, folder, "halt")["halt"]


def test_a_hospital_that_needs_one_other_is_cut_off_by_its_silence(tmp_path):
    sets = {
        "default": {"threshold": 3, "validators": list("abcd")},
        "e": {"threshold": 2, "validators": list("de")},
    }
    halt = measure_halt(trusting("abcde", sets), tmp_path)
    assert (halt.tolerated, halt.breaks, halt.theory, halt.stops_all) == (0, 1, 1, 2)
    assert (halt.hospitals, halt.stranded) == (("d",), ("e",))
    assert "the silence of d cuts off e; it takes 2 silent hospitals" in halt.note


@pytest.mark.slow
def test_no_smaller_set_strands_a_hospital():
    for seed in range(30):
        sets = sets_of(draw_scenario(seed))
        silent = find_stranding_set(sets)
        honest = sets.keys() - silent
        assert greatest_quorum(honest, sets) != honest
        assert len(silent) == brute_force(sets)[0]


def test_a_hospital_cannot_strand_itself():
    sets = {each: {"threshold": 1, "validators": [each]} for each in "ab"}
    assert find_stranding_set(sets_of(trusting("ab", sets))) is None


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_the_row_equals_a_brute_force_count(seed, tmp_path):
    scenario = draw_scenario(seed)
    halt = measure_halt(scenario, tmp_path)
    assert (halt.breaks, halt.stops_all) == brute_force(sets_of(scenario))
    assert (halt.theory, halt.agrees) == (halt.breaks, True)
