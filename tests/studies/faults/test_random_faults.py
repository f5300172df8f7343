"""Hospitals that are faulty by chance, differences in pairs, and theory against what is seen."""

from itertools import combinations, product
from math import comb, prod
from pathlib import Path
from typing import Any

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.consensus.protocols.scp.leaders import LeaderWeights
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries.splitting import find_splitting_by, splits
from tclearn.simulation.consensus_only.wire import CHAIN_ID
from tclearn.studies.bounds.quorums import Quorums, quorums_of
from tclearn.studies.definition.theory import chance_theory
from tclearn.studies.faults.placement import place
from tclearn.studies.faults.random_faults import RandomFaultModel, draw_faulty
from tclearn.studies.statistics import _correlation, paired_rates_interval
from tests.support.studies import Here, planned, run
from tests.support.trust_scenarios import organisations, scenario

SILENCE, SPLIT = {"kind": "silence"}, {"kind": "split"}
TAGS: dict[str, dict[str, list[str]]] = {
    "owner": {f"o{number}": [f"o{number}-{at}" for at in "abc"] for number in range(3)}
}


def test_a_population_with_as_many_faulty_is_hypergeometric() -> None:
    chance, base = RandomFaultModel(250_000, population=20), scenario(7)
    counts = [len(draw_faulty(chance, base, seed)) for seed in range(3000)]
    for faulty in range(6):
        expected = comb(5, faulty) * comb(15, 7 - faulty) / comb(20, 7)
        assert counts.count(faulty) / 3000 == pytest.approx(expected, abs=0.035)
    assert max(counts) <= 5


def test_hospitals_with_one_tag_are_faulty_together() -> None:
    base = organisations(2, 3, 2, 3, tags=TAGS)
    seen = {draw_faulty(RandomFaultModel(500_000, by="owner"), base, seed) for seed in range(60)}
    assert len(seen) == 8
    assert all(len(chosen) % 3 == 0 for chosen in seen)


@pytest.mark.parametrize("by", [None, "owner"])
def test_the_exact_rate_is_that_of_all_sets_of_faulty_hospitals(by: str | None) -> None:
    base = organisations(2, 3, 2, 3, tags=TAGS)
    sets = declared_quorum_sets(base.protocol, base.hospitals)
    alone: list[list[str]] = [[each] for each in base.hospitals]
    units = alone if by is None else list(TAGS["owner"].values())
    halted = forked = 0.0
    for fails in product((0, 1), repeat=len(units)):
        weight = prod(0.2 if fault else 0.8 for fault in fails)
        bad = (unit for unit, fault in zip(units, fails, strict=True) if fault)
        faulty = {NodeId(name) for unit in bad for name in unit}
        halted += weight * (not greatest_quorum(frozenset(sets) - faulty, sets))
        forked += weight * (find_splitting_by(frozenset(faulty), sets, deletion=True) is not None)
    chance = RandomFaultModel(200_000, by=by)
    assert chance_theory(base, "termination", SILENCE, chance) == pytest.approx(1 - halted)
    assert chance_theory(base, "agreement", SPLIT, chance) == pytest.approx(1 - forked)


@pytest.mark.parametrize("base", [scenario(6), organisations(2, 3, 1, 2)], ids=["flat", "two"])
def test_given_liars_divide_the_others_where_their_number_says_so(base: Any) -> None:
    """The attack searches for two quorums; the bound counts entries."""
    sets = declared_quorum_sets(base.protocol, base.hospitals)
    for size in range(len(sets) + 1):
        for chosen in combinations(sorted(sets), size):
            found = find_splitting_by(frozenset(chosen), sets, deletion=True)
            assert (found is not None) == quorums_of(base).can("split", set(chosen)), chosen
            if found is not None:
                assert all(splits(side, chosen, sets, deletion=True) for side in found.sides)


def test_leaders_are_those_that_the_lots_name() -> None:
    base = scenario(10, protocol={"name": "scp"})
    order = place(10, base, "leaders")
    assert sorted(order) == sorted(base.hospitals)
    trust = CompiledQuorumSets(declared_quorum_sets(base.protocol, base.hospitals))
    voters = [LeaderWeights.of(node, trust).leaders(1, CHAIN_ID, 1) for node in base.hospitals]
    assert sum(order[1] in each or order[0] in each for each in voters) > 5
    assert place(10, scenario(10, protocol={"name": "pbft"}), "leaders") == base.hospitals


CHANCE = """
study: x
scenario: {hospitals: 4, rounds: 1, time_limit: 10 s, protocol: {name: pbft}}
sweep:
  rate: {low: {faulty.chance: 10 %}, high: {faulty.chance: 50 %}}
faulty: {fault: {kind: split}}
question: {kind: rate, of: agreement}
replications: 60
batch: 30
expect: [{rates: theory}]
"""


@pytest.mark.slow
def test_a_study_holds_what_it_sees_against_the_exact_rate(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    results = run(planned(CHANCE), Here(), tmp_path / "sound")
    assert results["as_expected"], results["expectations"]
    assert [cell["estimate"]["theory"] for cell in results["cells"]] == pytest.approx(
        [1 - 6 * 0.1**2 * 0.9**2, 10 / 16]
    )
    monkeypatch.setattr(Quorums, "share_that_can", lambda *_: 0.0)
    assert not run(planned(CHANCE), Here(), tmp_path / "unsound")["as_expected"]


def test_a_difference_is_that_of_replicas_with_one_seed(tmp_path: Path) -> None:
    text = """
study: x
scenario: {hospitals: 4, rounds: 1, time_limit: 10 s}
sweep: {protocol.name: [majority, pbft]}
question: {kind: difference, of: latency_us, against: {protocol.name: majority}}
replications: 12
"""
    results = run(planned(text), Here(), tmp_path)
    same, more = (cell["estimate"] for cell in results["cells"])
    means = [cell["measures"]["latency_us"] for cell in results["cells"]]
    assert (same["value"], same["low"], same["high"]) == (0, None, None)
    assert more["value"] == pytest.approx(means[1]["mean"] - means[0]["mean"])
    assert more["high"] - more["low"] < means[1]["high"] - means[1]["low"] + (
        means[0]["high"] - means[0]["low"]
    )


def test_paired_rates_have_newcombes_interval() -> None:
    """His table II, cases with 36 + 12 + 2 + 0 and 54 + 0 + 0 + 0 replications."""
    found = paired_rates_interval(36, 12, 2, 0, 0.95)
    assert (found.low, found.high) == pytest.approx((0.0569, 0.3404), abs=5e-5)
    none = paired_rates_interval(54, 0, 0, 0, 0.95)
    assert (none.low, none.high) == pytest.approx((-0.0664, 0.0664), abs=5e-5)
    assert _correlation(5, 1, 1, 4) == pytest.approx((19 - 11 / 2) / 30)  # an odd count


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"faulty": "{by: country, chance: 10 %, fault: {kind: split}}"}, "there are no 'tags'"),
        ({"faulty": "{population: 3, chance: 10 %, fault: {kind: split}}"}, "at least 4, the hosp"),
        ({"faulty": "{population: 9, fault: {kind: split}}"}, "requires 'chance'"),
        (
            {"faulty": "{chance: 10 %, count: [1], fault: {kind: split}}"},
            "combined with 'chance'",
        ),
        ({"question": "{kind: threshold, of: agreement}"}, "a threshold is a number of faulty"),
        ({"question": "{kind: difference, of: agreement}"}, "missing; give the axis and value"),
        ({"question": "{kind: rate, of: agreement, against: {x: 1}}"}, "applies to a difference"),
        (
            {"question": "{kind: difference, of: agreement, against: {rate: none}}"},
            "no value of the axis: none; it has low, high",
        ),
    ],
)
def test_what_chance_and_differences_need_is_one_sentence(
    change: dict[str, str], message: str
) -> None:
    overrides = [f"{key}={value}" for key, value in change.items()]
    overrides.append("expect=[]")
    if "faulty" in change:
        overrides.append("sweep={seen: {alone: {}}}")
    with pytest.raises(ScenarioError) as caught:
        planned(CHANCE, *overrides)
    assert message in str(caught.value)
    assert len(str(caught.value).splitlines()) == 1
