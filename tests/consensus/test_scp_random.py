"""Networks of pure SCP nodes under random schedules, watched from outside.

`Network` has two phases. *Chaos*: statements arrive in random order, twice or never, nodes stop and
come back with what they recorded, timers run out whenever they like. *Fair*: whoever is undecided
says his last statements again, everything arrives within a bounded delay, and timers run out in
simulated time. Agreement must hold always, a decision must come once delivery is fair.
"""

import pytest

from tclearn.consensus.statements import BallotStatement
from tests.support.scp_network import SETTINGS, VALUES, Network, flat, names


@pytest.mark.slow
@pytest.mark.parametrize("setting", SETTINGS)
@pytest.mark.parametrize("seed", range(12))
def test_chaos_never_breaks_agreement_and_fair_delivery_brings_a_decision(
    setting: str, seed: int
) -> None:
    network = Network(SETTINGS[setting](), seed)
    network.chaos(40 * len(network.live))
    network.check()
    network.justify_all()
    network.settle()
    network.check()
    assert len(network.decided) == len(network.live)


@pytest.mark.parametrize("seed", range(10))
def test_a_minority_that_is_silent_does_not_stop_the_others(seed: int) -> None:
    network = Network(flat(7), seed, silent=names(7)[:2])
    network.chaos(200)
    network.justify_all()
    network.settle()
    network.check()
    assert len(network.decided) == 5


@pytest.mark.parametrize("seed", range(5))
def test_a_v_blocking_set_that_is_silent_stops_the_others(seed: int) -> None:
    network = Network(flat(7), seed, silent=names(7)[:3])
    network.justify_all()
    network.settle(60_000_000)
    network.check()
    assert not network.decided


@pytest.mark.parametrize("seed", range(10))
def test_nodes_that_justify_different_values_first_still_agree(seed: int) -> None:
    network = Network(flat(6), seed)
    for number, node in enumerate(network.live):
        network.justify(node, VALUES[number % len(VALUES)])
    network.chaos(150, crashes=False)
    network.justify_all()
    network.settle()
    network.check()
    assert len(network.decided) == 6


@pytest.mark.parametrize("seed", range(5))
def test_a_value_that_one_node_cannot_justify_is_decided_there_all_the_same(seed: int) -> None:
    network = Network(flat(4), seed)
    for node in network.live[1:]:
        network.justify(node, VALUES[0])
    network.settle()
    network.check()
    assert network.decided == {node: {VALUES[0]} for node in network.live}


def test_a_quiet_network_decides_in_the_first_ballot() -> None:
    network = Network(flat(16), seed=0)
    for node in network.live:
        network.justify(node, VALUES[0])
    network.settle()
    network.check()
    ballots = [
        said
        for statements in network.said.values()
        for said in statements
        if isinstance(said, BallotStatement)
    ]
    assert len(network.decided) == 16
    assert len(ballots) == 16 * 5  # prepare, prepared, vote to commit, accept, externalize
