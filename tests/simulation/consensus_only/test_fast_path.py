"""The fast path against the event engine: the same outcome, or none."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import product
from typing import Any

import pytest

from tclearn.config.networks.network import NetworkSection
from tclearn.config.schema.sections import Protocol
from tclearn.consensus.quorums.sets import QuorumSet, majority_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only import run as engine
from tclearn.simulation.consensus_only.fast_path import run_fast_path, supports_fast_path
from tclearn.simulation.consensus_only.run import run_events, run_trial
from tclearn.simulation.consensus_only.trial import Trial, TrialTimeouts, Verdicts
from tests.support.campaign import thinned
from tests.support.networks import ideal_network
from tests.support.trials import coalition, faults, names, organisations

pytestmark = pytest.mark.slow

COUNTING: Sequence[Protocol] = ("majority", "authority", "pbft")
LATENCIES: dict[str, dict[str, Any]] = {
    "lognormal": {"distribution": "lognormal", "mean": "40 ms", "deviation": "10 ms"},
    "long-tailed": {"distribution": "lognormal", "mean": "40 ms", "deviation": "60 ms"},
    "uniform": {"distribution": "uniform", "low": "10 ms", "high": "90 ms"},
    "normal": {"distribution": "normal", "mean": "30 ms", "deviation": "30 ms"},
    "gamma": {"distribution": "gamma", "mean": "40 ms", "deviation": "40 ms"},
    "empirical": {"distribution": "empirical", "delays": ["10 ms", "20 ms", "60 ms"]},
    "constant": {"distribution": "constant", "value": "20 ms"},
}
CASES = thinned(
    product(["bare", "judged"], COUNTING, LATENCIES),
    [
        ("bare", "majority", "lognormal"),
        ("bare", "authority", "normal"),
        ("bare", "pbft", "uniform"),
        ("bare", "pbft", "constant"),
        ("judged", "majority", "uniform"),
        ("judged", "majority", "empirical"),
        ("judged", "authority", "gamma"),
        ("judged", "pbft", "long-tailed"),
        ("judged", "pbft", "empirical"),
    ],
)


def network(said: dict[str, Any]) -> NetworkSection:
    return ideal_network({"latency": said})


def played(trial: Trial) -> bool:
    """Whether the fast path played a trial; then its outcome is that of the event engine."""
    assert supports_fast_path(trial)
    found = run_fast_path(trial)
    if found is not None:
        exact = run_events(trial)
        assert found == exact
        assert repr(found.decisions) == repr(exact.decisions)  # in its order, of its types
    return found is not None


@pytest.mark.campaign
@pytest.mark.parametrize(("mode", "protocol", "latency"), CASES)
def test_the_outcome_is_that_of_the_event_engine(
    mode: str, protocol: Protocol, latency: str
) -> None:
    section = network(LATENCIES[latency])
    count = 0
    for seed in range(10):
        size = (2, 3, 4, 5, 7, 10, 13, 16, 40, 66)[seed % 10]
        trial = Trial(coalition(size), protocol, section, seed=seed, authority=names(size)[-1])
        trial = replace(trial, mode="judged" if mode == "judged" else "bare")
        trial = replace(trial, verdicts=Verdicts((1_000_000, 900_000)[seed % 2]))
        count += played(trial)
    ties = latency in ("constant", "empirical")
    assert count >= (0 if ties else 5)


@pytest.mark.parametrize("good_ppm", [0, 300_000, 700_000, 1_000_000])
@pytest.mark.parametrize("protocol", COUNTING)
def test_what_the_hospitals_think_decides_in_both(protocol: Protocol, good_ppm: int) -> None:
    values = set()
    for seed in range(20):
        trial = Trial(coalition(9), protocol, seed=seed, mode="judged", verdicts=Verdicts(good_ppm))
        if played(trial):
            outcome = run_fast_path(trial)
            assert outcome is not None
            values.add(outcome.decisions["h01"][0].value)
    assert len(values) == (2 if good_ppm == 700_000 else 1)  # three of nine reject


@pytest.mark.parametrize("protocol", COUNTING)
def test_any_flat_quorum_set_will_do(protocol: Protocol) -> None:
    some = tuple(names(7)[2:6])
    for quorum_set in (majority_of(names(7)), QuorumSet(1, some), QuorumSet(4, some)):
        for mode in ("bare", "judged"):
            trial = Trial(dict.fromkeys(names(7), quorum_set), protocol, seed=5)
            assert played(replace(trial, mode="judged" if mode == "judged" else "bare"))


def test_names_of_several_lengths_need_several_sizes() -> None:
    hospitals = [NodeId(f"h{number}") for number in range(1, 13)]
    for protocol in COUNTING:
        assert played(Trial(dict.fromkeys(hospitals, majority_of(hospitals)), protocol))


def test_arrivals_in_the_last_microsecond_are_told_apart_or_played() -> None:
    quick = network({"distribution": "uniform", "low": "1 us", "high": "60 us"})
    count = sum(
        played(Trial(coalition(9), protocol, quick, seed=seed))
        for protocol in COUNTING
        for seed in range(40)
    )
    assert count >= 60


@pytest.mark.parametrize(
    "waits", [TrialTimeouts(view_us=100_000), TrialTimeouts(proposal_us=100_000)]
)
def test_where_a_timer_runs_out_the_events_are_played(waits: TrialTimeouts) -> None:
    trial = Trial(coalition(7), "pbft", waits=waits, mode="judged", seed=3)
    assert run_fast_path(trial) is None
    assert run_trial(trial) == run_events(trial)


def test_where_the_time_is_up_before_the_events_are_played() -> None:
    assert run_fast_path(Trial(coalition(4), "majority", time_limit_us=20_000)) is None


def test_a_trial_that_is_watched_is_played_event_by_event() -> None:
    lines: list[str] = []
    trial = Trial(coalition(4), "pbft")
    outcome = run_trial(trial, lambda *line: lines.append(str(line)))
    assert len(lines) > outcome.event_count
    assert outcome == run_trial(trial)


def test_others_are_left_to_the_event_engine() -> None:
    plain = Trial(coalition(4), "majority")
    ring, loses = ({"graph": "ring"}, {"loss": "1 %", "retransmit": "never"})
    assert supports_fast_path(plain)
    for other in (
        replace(plain, protocol="scp"),
        replace(plain, uniform=False),
        replace(plain, slots=2),
        replace(plain, faults=faults({"kind": "silence", "hospital": "h01"})),
        replace(plain, network=ideal_network(ring)),
        replace(plain, network=ideal_network(loses)),
        replace(plain, network=ideal_network({"downlink": "1 Mbit/s"})),
        replace(plain, network=ideal_network({"tcp": True})),
        Trial(coalition(1), "majority"),
        Trial(organisations(2, 3, 1, 2), "majority"),
        Trial({**coalition(4), NodeId("h05"): majority_of(names(5))}, "majority"),
        Trial(dict.fromkeys(names(4), QuorumSet(3, (*names(2), NodeId("x")))), "majority"),
    ):
        assert not supports_fast_path(other)


def test_run_trial_takes_the_fast_path_where_it_serves(monkeypatch: pytest.MonkeyPatch) -> None:
    trials = []
    monkeypatch.setattr(engine, "run_events", lambda trial, _: trials.append(trial))
    run_trial(Trial(coalition(4), "pbft"))
    assert trials == []
    run_trial(Trial(coalition(4), "scp"))
    assert len(trials) == 1
