"""Hospitals catch up over thin and lossy links, and get each block about once."""

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.wire.messages import MissedAnswer
from tclearn.studies.execution.replication import full_outcome
from tests.support.engine import run

pytestmark = pytest.mark.slow

KEYS = {
    "protocol": "pbft",
    "rounds": 6,
    "model": {"kind": "mlp", "hidden": [64, 64]},
    "training": {"steps": 1, "baselines": "none"},
    "validation": {"checks": ["global"], "epsilon_global": "60 %"},
}
LATE = "hospital-4"
RETURNS = {"faults": [{"kind": "crash", "hospital": LATE, "recover": "35 s"}]}
RETURNS_LAST = {"faults": [{"kind": "crash", "hospital": LATE, "recover": "5 min"}]}
JOINS = {"notices": [{"kind": "join", "hospital": LATE, "from_round": 4}]}
THIN = {"bandwidth": "80 kbit/s"}


def count_fetched_bytes(folder, **keys):
    sizes = []

    def weigh(host, sender, message):
        if host.instance == LATE and isinstance(message, MissedAnswer):
            sizes.append(message.size_bytes)
        return [message]

    played = run(folder, change=weigh, **KEYS | keys)
    assert played.lines("append", LATE)[-1]["type"] == "end"
    return sum(sizes)


@pytest.mark.parametrize("keys", [RETURNS_LAST, JOINS], ids=["returns", "joins"])
def test_thin_links_carry_at_most_twice_the_bytes(tmp_path, keys):
    thin_bytes = count_fetched_bytes(tmp_path / "thin", network=THIN, **keys)
    assert thin_bytes <= 2 * count_fetched_bytes(tmp_path / "unlimited", **keys)


def test_an_applicant_keeps_up_over_thin_links(tmp_path):
    notices = [{"kind": "join", "hospital": 5, "from_round": 6}]
    played = run(tmp_path, **KEYS | {"rounds": 10}, hospitals=5, network=THIN, notices=notices)
    assert set(played.types) == {"accepted", "membership", "end"}


@pytest.mark.parametrize(
    "network",
    [{"downlink": "100 Mbit/s"}, {"uplink": "100 Mbit/s", "downlink": "100 Mbit/s", "tcp": True}],
    ids=["downlink", "all"],
)
def test_an_applicant_on_fast_links_joins_in_time_to_train(tmp_path, network):
    network = network | {"latency": {"distribution": "constant", "value": "10 ms"}}
    played = run(tmp_path, **KEYS | JOINS | {"rounds": 12}, network=network)
    assert set(played.types) == {"accepted", "membership", "end"}
    assert LATE in {author for row in played.outcome.rounds for author in row.authors}


def test_a_return_costs_no_round_of_the_hospital_whose_uplink_answers(tmp_path):
    played = run(tmp_path, **KEYS | RETURNS | {"rounds": 15}, network={"uplink": "400 kbit/s"})
    assert set(played.verdicts.values()) == {"held"}


@pytest.mark.parametrize("tcp", [False, True])
def test_a_return_over_a_thin_downlink_fetches_at_most_twice_the_bytes(tmp_path, tcp):
    network = {"downlink": "400 kbit/s", "tcp": tcp}
    thin_bytes = count_fetched_bytes(tmp_path / "thin", network=network, **RETURNS_LAST)
    assert thin_bytes <= 2 * count_fetched_bytes(tmp_path / "unlimited", **RETURNS_LAST)


def test_a_much_faster_peer_is_asked_while_a_slow_answer_travels(tmp_path):
    played = run(tmp_path, **KEYS | RETURNS, network={"links": [[1, 4, THIN]]})
    assert [line["by"] for line in played.lines("catch-up", LATE)] == ["hospital-2"]


def test_a_slow_answer_that_never_arrives_is_given_up(tmp_path):
    def lose(host, sender, message):
        return [] if isinstance(message, MissedAnswer) and sender != "hospital-3" else [message]

    played = run(tmp_path, change=lose, **KEYS | RETURNS, network=THIN)
    assert played.verdicts["termination"] == "held"


def test_nobody_waits_for_an_answer_that_a_firewall_stops(tmp_path):
    wall = {"kind": "firewall", "senders": [1, 2], "receivers": [LATE]}
    times_us = []
    for name, more in {"open": [], "walled": [wall]}.items():
        played = run(tmp_path / name, **KEYS, faults=RETURNS_LAST["faults"] + more, network=THIN)
        times_us.append(played.lines("catch-up", LATE)[0]["time_us"])
    assert times_us[1] - times_us[0] < 5_000_000  # two intervals of `catch_up`


def test_lost_requests_are_not_taken_for_a_halt(tmp_path):
    keys = KEYS | {
        "rounds": 1,
        "protocol": "scp",
        "faults": [{"kind": "crash", "hospital": 4}],
        "network": {
            "links": [[2, 3, {"loss": "97 %"}]],
            "retransmit": "1 us",
        },
    }
    assert run(tmp_path, **keys).verdicts["termination"] == "held"


def test_an_applicant_asks_again_as_soon_as_a_slow_download_ends():
    """One link carries blocks hardly faster than the chain grows, so any pause leaves it behind."""
    scenario = parse(
        """
        scenario: slow-join
        seed: 17001
        model: {kind: mlp, hidden: [256, 256]}
        training: {baselines: none}
        protocol: pbft
        validation: {epsilon_global: 30 %, epsilon_local: 60 %}
        hospitals: 4
        rounds: 7
        network: {bandwidth: 1 Mbit/s}
        notices: [{kind: join, hospital: 4, from_round: 6}]
        """,
        "slow-join.yaml",
    )
    assert full_outcome(scenario).findings["requests"].status == "held"
