"""The chance of capture by lot, against SciPy and against all draws of small coalitions."""

from itertools import combinations, product

import numpy as np
import pytest
from scipy.stats import hypergeom

from tclearn.config.capture import Lottery, compute_capture, list_capture_risks, make_lottery
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tests.support.trust_scenarios import scenario as scenario_of


@pytest.mark.parametrize(
    ("hospitals", "voters", "quorum", "attackers"),
    [(100, 10, 7, 10), (20, 7, 5, 5), (20, 8, 5, 9), (1000, 301, 201, 90), (9, 1, 1, 2)],
)
def test_the_chances_are_hypergeometric_tails(hospitals, voters, quorum, attackers):
    capture = compute_capture(Lottery(hospitals, voters, quorum, 30), attackers)
    seats = hypergeom(hospitals, attackers, voters)
    assert capture.halt.block == pytest.approx(seats.sf(voters - quorum), rel=1e-9, abs=0)
    for chance, needed in (capture.fork, 2 * quorum - voters), (capture.quorum, quorum):
        block = seats.sf(needed - 1)
        assert chance.block == pytest.approx(block, rel=1e-9, abs=0)
        run = sum(block * (1 - block) ** before for before in range(30))
        assert chance.run == pytest.approx(run, rel=1e-9, abs=0)


def can_fork(committee, liars, quorum):
    quorums = [set(members) for members in combinations(committee, quorum)]
    return any(one & other <= liars for one, other in product(quorums, repeat=2))


@pytest.mark.parametrize("voters", range(1, 6))
def test_the_chances_equal_a_count_of_all_committees_and_leaders(voters):
    committees = [set(members) for members in combinations(range(5), voters)]
    for quorum, attackers in product(range(1, voters + 1), range(6)):
        liars = set(range(attackers))
        halts = [len(committee - liars) < quorum for committee in committees]
        forks = [attackers <= 3 and can_fork(committee, liars, quorum) for committee in committees]
        owned = [len(committee & liars) >= quorum for committee in committees]

        # After two rounds, draws go on until a live committee has an honest leader.
        leaders = [
            "halt" if halted else "again" if leader in liars else "end"
            for committee, halted in zip(committees, halts, strict=True)
            for leader in committee
        ]
        ends = leaders.count("end") / (len(leaders) - leaders.count("again"))
        share = {
            name: sum(map(any, product(flags, repeat=2))) / len(committees) ** 2
            for name, flags in (("halt", halts), ("fork", forks), ("quorum", owned))
        }

        capture = compute_capture(Lottery(5, voters, quorum, 2), attackers)
        assert capture.halt.block == pytest.approx(sum(halts) / len(committees))
        assert capture.halt.run == pytest.approx(1 - (1 - share["halt"]) * ends)
        assert capture.fork.run == pytest.approx(share["fork"])
        assert capture.quorum.run == pytest.approx(share["quorum"])


def test_a_scenario_counts_its_rule_among_the_voters():
    assert make_lottery(scenario_of(hospitals=20)) is None
    for protocol, quorum in ({}, 7), ({"rule": "majority"}, 6), ({"quorum": 9}, 9):
        scenario = scenario_of(hospitals=20, rounds=3, protocol={"voters": 10, **protocol})
        assert make_lottery(scenario) == Lottery(20, 10, quorum, 3)


def test_the_smallest_safe_committee_is_the_first_below_one_percent():
    scenario = scenario_of(hospitals=100, rounds=200, protocol={"voters": 10})
    safe = list_capture_risks(scenario).safe_committees
    for attackers, voters in (0, 1), (10, 25), (20, 55), (33, 100):
        sizes = np.arange(1, 101)
        halts = hypergeom.sf(sizes - (2 * sizes // 3 + 1), 100, attackers, sizes)
        assert sizes[1 - (1 - halts) ** 201 < 0.01][0] == voters
        assert safe[attackers] == Lottery(100, voters, 2 * voters // 3 + 1, 200)
    assert set(safe[34:]) == {None}


@pytest.mark.parametrize("protocol", [{}, {"rule": "majority"}, {"rule": "3/4"}, {"quorum": 2}])
def test_no_smaller_committee_is_safe_although_the_search_never_goes_back(protocol):
    risks = list_capture_risks(scenario_of(hospitals=24, protocol={"voters": 4, **protocol}))
    share = {"majority": 1 / 2, "3/4": 3 / 4}.get(protocol.get("rule"), 2 / 3)
    quorums = {k: -(-k // 2) if "quorum" in protocol else int(share * k) + 1 for k in range(1, 25)}
    lotteries = [Lottery(24, voters, quorum, 1) for voters, quorum in quorums.items()]
    for attackers, smallest in enumerate(risks.safe_committees):
        safe = (one for one in lotteries if compute_capture(one, attackers).risk < 0.01)
        assert smallest == next(safe, None)


def test_no_caller_gets_the_quorum_sets_of_all_if_voters_are_drawn():
    scenario = scenario_of(hospitals=10, protocol={"voters": 4})
    with pytest.raises(ValueError, match=r"protocol\.voters"):
        declared_quorum_sets(scenario.protocol, scenario.hospitals)
