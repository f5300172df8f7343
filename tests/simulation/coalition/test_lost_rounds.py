"""The invariant `learning`."""

import pytest

from tclearn.config.faults.windows import Span
from tclearn.consensus.quorums.sets import QuorumSet, majority_of, two_thirds_of
from tclearn.loading.scenario import parse
from tclearn.simulation.adversaries import FaultTimeline
from tclearn.simulation.coalition.monitor.tolerance import count_tolerated_failures
from tests.support.engine import faults, run, status_of

NODES = tuple(f"hospital-{number}" for number in range(1, 6))


@pytest.mark.slow
@pytest.mark.parametrize(("rounds", "verdict"), [((2, 4), "held"), ((2, 3), "violated")])
def test_one_lost_round_in_a_row_is_tolerated_among_four(rounds, verdict, tmp_path):
    poison = [
        {
            "kind": "poison",
            "hospital": f"hospital-{at}",
            "attack": "nan",
            "from_round": at,
            "until_round": at,
        }
        for at in rounds
    ]
    done = run(tmp_path, rounds=4, faults=poison)
    assert done.outcome.rejected_count == 2
    assert done.verdicts["learning"] == verdict
    assert status_of(done.outcome) == (verdict == "violated")


def test_a_round_that_is_lost_without_a_quorum_is_not_counted(tmp_path):
    down = [f"{{kind: crash, hospital: {each}, at: 0 s, recover: 60 s}}" for each in NODES[:2]]
    done = run(tmp_path, faults=faults(*down, "{kind: poison, hospital: hospital-2, attack: nan}"))
    assert done.outcome.rejected_count == 2
    assert done.verdicts["learning"] == "held"
    assert "1 during outages" in done.outcome.findings["learning"].reason


@pytest.mark.parametrize(
    ("cut_off", "start_us", "connected"), [(1, 0, True), (2, 0, False), (2, 10**6, True)]
)
def test_a_partition_is_an_outage_while_no_side_has_a_quorum(cut_off, start_us, connected):
    groups = [list(NODES[:cut_off]), list(NODES[cut_off:])]
    scenario = parse(
        f"scenario: a\nfaults: [{{kind: partition, groups: {groups}, heal: 1 s}}]", "a.yaml"
    )
    sets = dict.fromkeys(NODES, two_thirds_of(NODES))
    islands = FaultTimeline.of(scenario).find_islands(sets, Span(1, start_us, start_us + 1))
    assert bool(islands) is connected


def test_the_limit_is_one_less_than_the_smallest_blocking_set():
    nested = QuorumSet(2, (), (QuorumSet(1, NODES[:2], ()), QuorumSet(1, NODES[2:], ())))
    for quorum_set, limit in ((two_thirds_of(NODES), 1), (majority_of(NODES), 2), (nested, 1)):
        assert count_tolerated_failures(dict.fromkeys(NODES, quorum_set)) == limit
