"""Whole trials: honest ones, silence, crashes, healing, late comers, colluders, and determinism."""

import gc
import subprocess
import sys
import tracemalloc
from dataclasses import replace

import pytest

from tclearn.config.scenario import Scenario
from tclearn.config.schema.sections import Protocol
from tclearn.consensus.errors import CertificateError
from tclearn.consensus.quorums.sets import QuorumSet, majority_of
from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.certificates import Evidence, check_trial_certificate
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import TrialOutcome, run_trial, without_collector
from tclearn.simulation.consensus_only.trial import PROTOCOLS, Trial, Verdicts, build_trial
from tclearn.simulation.consensus_only.values import derive_slot_values
from tclearn.simulation.consensus_only.wire import Certificate
from tclearn.simulation.engine.findings import Status
from tests.support.networks import ideal_network
from tests.support.trials import (
    MINUTE_US,
    VOTING,
    coalition,
    faults,
    names,
    organisations,
    run,
    silent,
    status,
    threshold,
    violated,
)

pytestmark = pytest.mark.slow

LOSSY = ideal_network({"loss": "20 %", "retransmit": "never"})
A, B = derive_slot_values(1).accepted, derive_slot_values(1).rejected


def heights(outcome: TrialOutcome) -> set[int]:
    return {len(decisions) for decisions in outcome.decisions.values()}


@pytest.mark.parametrize("mode", ["bare", "judged"])
@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("count", [1, 2, 4, 7])
def test_an_honest_trial_holds_everything(count: int, protocol: Protocol, mode: str) -> None:
    trial = Trial(coalition(count), protocol, slots=3, seed=count)
    outcome = run(replace(trial, mode="judged" if mode == "judged" else "bare"))
    assert all(finding.status is Status.HELD for finding in outcome.findings.values())
    assert heights(outcome) == {3}
    expected = [derive_slot_values(slot).accepted for slot in (1, 2, 3)]
    for decisions in outcome.decisions.values():
        assert [each.value for each in decisions] == expected
    assert [each.slot for each in outcome.latencies] == [1, 2, 3]
    assert all(each.last_us is not None for each in outcome.latencies)
    assert outcome.culprits == outcome.faulty == frozenset()


@pytest.mark.parametrize("protocol", VOTING)
@pytest.mark.parametrize("count", [4, 7, 10, 13])
def test_a_flat_coalition_lives_with_n_minus_t_silent_and_not_with_more(
    count: int, protocol: Protocol
) -> None:
    sets = coalition(count)
    spare = count - threshold(sets)
    for gone, lives in ((spare, True), (spare + 1, False)):
        for hospitals in (names(count)[:gone], names(count)[-gone:]):
            trial = Trial(sets, protocol, faults=silent(hospitals), time_limit_us=2 * MINUTE_US)
            outcome = run(trial)
            assert (status(outcome, Property.TERMINATION) is Status.HELD) is lives
            assert set(violated(outcome)) <= {Property.TERMINATION}


@pytest.mark.parametrize("protocol", VOTING)
def test_two_levels_live_until_organisations_are_blocked(protocol: Protocol) -> None:
    sets = organisations(3, 4, 2, 3)  # blocked by (4 - 3 + 1)(3 - 2 + 1) = 4
    halting = [NodeId(each) for each in ("o1-a", "o1-b", "o2-a", "o2-b")]
    spread = [NodeId(f"o{number}-a") for number in (1, 2, 3, 4)]
    one_gone = [NodeId(each) for each in ("o1-a", "o1-b", "o1-c", "o2-a")]
    for gone, lives in ((halting, False), (halting[:3], True), (spread, True), (one_gone, True)):
        trial = Trial(sets, protocol, faults=silent(gone), time_limit_us=2 * MINUTE_US)
        assert (status(run(trial), Property.TERMINATION) is Status.HELD) is lives


def test_without_its_authority_nothing_is_decided() -> None:
    outcome = run(
        Trial(coalition(4), "authority", faults=silent(names(1)), time_limit_us=MINUTE_US)
    )
    assert status(outcome, Property.TERMINATION) is Status.VIOLATED
    assert all(not outcome.decisions[hospital] for hospital in names(4)[1:])


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_hospital_that_crashed_stands_by_its_word_and_catches_up(protocol: Protocol) -> None:
    crash = {"kind": "crash", "hospital": "h03", "at": "60 ms", "recover": "8 s"}
    for seed in range(10):
        trial = Trial(coalition(4), protocol, faults=faults(crash), seed=seed, slots=4)
        outcome = run(replace(trial, mode="judged", time_limit_us=MINUTE_US))
        assert all(each.status is Status.HELD for each in outcome.findings.values())
        assert heights(outcome) == {4}
        assert outcome.decisions["h03"][-1].time_us > 8_000_000


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_all_hospitals_may_crash_one_after_the_other(protocol: Protocol) -> None:
    crashes = faults(
        *(
            {
                "kind": "crash",
                "hospital": hospital,
                "at": f"{50 * number + 10} ms",
                "recover": f"{50 * number + 2000} ms",
            }
            for number, hospital in enumerate(names(4))
        )
    )
    for seed in range(10):
        trial = Trial(coalition(4), protocol, faults=crashes, seed=seed, slots=2)
        outcome = run(replace(trial, time_limit_us=10 * MINUTE_US))
        assert violated(outcome) == []
        assert heights(outcome) == {2}


@pytest.mark.parametrize("protocol", ["majority", "authority"])
def test_who_alone_has_decided_tells_the_others_when_it_is_back(protocol: Protocol) -> None:
    """They are down when its vote comes, and it is down when they are back and ask."""
    absences = {"h01": ("500 ms", "2 s"), "h02": ("1 us", "1 s"), "h03": ("1 us", "1 s")}
    crashes = (
        {"kind": "crash", "hospital": hospital, "at": at, "recover": recover}
        for hospital, (at, recover) in absences.items()
    )
    gone = faults({"kind": "silence", "hospital": "h04"}, *crashes)
    outcome = run(Trial(coalition(4), protocol, faults=gone, time_limit_us=MINUTE_US))
    assert outcome.decisions["h01"][0].time_us < 500_000
    assert outcome.decisions["h02"][0].time_us > 2_000_000
    assert all(each.status is Status.HELD for each in outcome.findings.values())


@pytest.mark.parametrize("drop", [False, True])
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_after_a_partition_heals_everybody_decides_the_same(protocol: Protocol, drop: bool) -> None:
    cut = {"kind": "partition", "groups": [["h01", "h02"], ["h03", "h04"]], "heal": "5 s"}
    for seed in range(10):
        trial = Trial(coalition(4), protocol, faults=faults({**cut, "drop": drop}), seed=seed)
        outcome = run(replace(trial, slots=3, mode="judged", time_limit_us=5 * MINUTE_US))
        assert all(each.status is Status.HELD for each in outcome.findings.values())
        assert heights(outcome) == {3}
        if protocol != "authority":
            assert outcome.latencies[0].first_us > 5_000_000


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_messages_that_get_lost_are_said_again_until_all_have_decided(protocol: Protocol) -> None:
    for seed in range(10):
        outcome = run(Trial(coalition(7), protocol, LOSSY, seed=seed, slots=3))
        assert all(each.status is Status.HELD for each in outcome.findings.values())
        assert heights(outcome) == {3}


def test_a_hospital_far_behind_gets_a_certificate_for_each_slot() -> None:
    cut = {
        "kind": "partition",
        "groups": [["h01", "h02", "h03"], ["h04"]],
        "heal": "20 s",
        "drop": True,
    }
    for protocol in VOTING:
        trial = Trial(coalition(4), protocol, faults=faults(cut), slots=20, seed=1)
        outcome = run(trial)
        assert violated(outcome) == []
        assert heights(outcome) == {20}
        first, last = outcome.decisions["h04"][0].time_us, outcome.decisions["h04"][-1].time_us
        assert 20_000_000 < first <= last < 23_000_000


@pytest.mark.parametrize(
    ("votes", "sentence"),
    [
        ([("h01", A), ("h02", A)], "expected a quorum, found none"),
        ([("h01", A), ("h02", A), ("h02", A)], "expected each voter once"),
        ([("h01", A), ("h02", A), ("h03", B)], "expected one value"),
        ([("h01", A), ("h02", A), ("h09", A)], "expected a quorum, found none among h01, h02, h09"),
    ],
)
def test_a_certificate_is_checked_and_never_believed(
    votes: list[tuple[str, Digest]], sentence: str
) -> None:
    statements = tuple((NodeId(node), Vote(1, value)) for node, value in votes)
    with pytest.raises(CertificateError, match=sentence):
        check_trial_certificate(
            Certificate(1, A, statements), "majority", NodeId("h04"), coalition(4)
        )


def test_a_certificate_of_another_protocol_or_slot_is_refused() -> None:
    votes = tuple((node, Vote(1, A)) for node in names(3))
    check_trial_certificate(Certificate(1, A, votes), "majority", NodeId("h04"), coalition(4))
    for slot, protocol in ((2, "majority"), (1, "pbft")):
        with pytest.raises(CertificateError, match="expected what decides slot"):
            check_trial_certificate(
                Certificate(slot, A, votes), protocol, NodeId("h04"), coalition(4)
            )


def test_evidence_is_kept_for_a_bounded_number_of_slots() -> None:
    evidence = Evidence("majority")
    for slot in range(1, 1500):
        for node in names(3):
            evidence.take(node, Vote(slot, A))
    assert evidence.certificate(1, A, NodeId("h01"), coalition(4)) is None
    assert evidence.certificate(1499, A, NodeId("h01"), coalition(4)) is not None


def test_both_votes_of_an_equivocator_count_in_certificates() -> None:
    evidence, other = Evidence("majority"), derive_slot_values(1).rejected
    evidence.take(names(1)[0], Vote(1, other))
    for node in names(3):
        evidence.take(node, Vote(1, A))
    assert evidence.certificate(1, A, NodeId("h02"), coalition(4)) is not None


def test_colluders_below_a_quorum_do_not_get_a_poisoned_candidate_accepted() -> None:
    poison = {"kind": "poison", "hospital": "h01", "attack": "sign-flip"}
    rejected, accepted = derive_slot_values(1).rejected, derive_slot_values(1).accepted
    for liar_count, expected in ((0, rejected), (1, rejected), (4, rejected), (5, accepted)):
        liars = names(7)[1 : liar_count + 1]
        said = [poison]
        if liars:
            said.append({"kind": "collude", "hospitals": ["h01", *liars]})  # type: ignore[dict-item]  # a list, as in a file
        trial = Trial(coalition(7), "majority", faults=faults(*said), mode="judged", seed=5)
        outcome = run(replace(trial, time_limit_us=MINUTE_US))
        honest = [each for each in names(7) if each not in outcome.lying]
        values = {outcome.decisions[each][0].value for each in honest}
        if liar_count < 4:
            assert values == {expected}
        else:
            assert accepted in values or liar_count == 4


def test_hospitals_judge_by_chance_with_the_given_probability() -> None:
    def accepted(ppm: int) -> int:
        count = 0
        for seed in range(40):
            trial = Trial(coalition(4), "majority", seed=seed, mode="judged")
            outcome = run(replace(trial, verdicts=Verdicts(good_ppm=ppm)))
            count += outcome.decisions["h01"][0].value == derive_slot_values(1).accepted
        return count

    assert accepted(0) == 0
    assert accepted(1_000_000) == 40
    assert 0 < accepted(600_000) < 40


def test_a_scenario_becomes_a_trial_with_its_split_expanded() -> None:
    said = {
        "scenario": "x",
        "hospitals": 5,
        "rounds": 2,
        "seed": 9,
        "signature": "Ed25519",
        "protocol": {"name": "majority", "rule": "majority", "round_timeout": "3 s"},
        "faults": [{"kind": "split"}],
    }
    trial = build_trial(Scenario.model_validate(said))
    assert trial.hospitals == tuple(f"hospital-{number}" for number in range(1, 6))
    assert set(trial.quorum_sets.values()) == {majority_of(trial.hospitals)}
    assert (trial.protocol, trial.mode, trial.slots, trial.seed) == ("majority", "judged", 2, 9)
    assert trial.signature_bytes == 64
    assert trial.waits.view_us == trial.waits.ballot_us == 3_000_000
    assert [fault.kind for fault in trial.faults] == ["twin", "partition"]
    assert Property.AGREEMENT in violated(run(replace(trial, time_limit_us=MINUTE_US)))


def test_a_hospital_that_nobody_trusts_waits_for_nobody_and_needs_nobody() -> None:
    lonely = NodeId("h05")
    sets = {**coalition(4), lonely: QuorumSet(1, (lonely,))}
    outcome = run(Trial(sets, "majority", seed=2))
    assert heights(outcome) == {1}


def test_a_trial_needs_no_torch() -> None:
    script = "import sys, tclearn.simulation.consensus_only.run; sys.exit('torch' in sys.modules)"
    subprocess.run([sys.executable, "-c", script], check=True)


def test_memory_does_not_grow_from_trial_to_trial() -> None:
    trial = Trial(coalition(4), "scp")
    run_trial(trial)
    gc.collect()
    tracemalloc.start()
    try:
        for seed in range(20):
            run_trial(replace(trial, seed=seed))
        gc.collect()
        before, _ = tracemalloc.get_traced_memory()
        for seed in range(60):
            run_trial(replace(trial, seed=seed))
        gc.collect()
        after, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert after - before < 20_000


@pytest.mark.parametrize("protocol", VOTING)
@pytest.mark.parametrize("network", [{}, ideal_network()], ids=["routed", "uniform"])
def test_a_trial_leaves_nothing_for_the_cycle_collector(protocol, network):
    crash = {"kind": "crash", "hospital": "hospital-1", "at": "10 ms", "recover": "1 s"}
    keys = {"hospitals": 4, "rounds": 2, "protocol": {"name": protocol}, "network": network}
    trial = build_trial(Scenario.model_validate({"scenario": "x", "faults": [crash], **keys}))
    run_trial(trial)
    gc.collect()
    with without_collector():
        run_trial(trial)
        assert gc.collect() == 0


def test_the_latency_of_a_slot_includes_an_outage_of_all_hospitals() -> None:
    outage = {"kind": "crash", "at": "1 ms", "recover": "30 s"}
    crashes = faults(*(outage | {"hospital": hospital} for hospital in names(4)))
    outcome = run_trial(Trial(coalition(4), "pbft", faults=crashes))
    assert outcome.latencies[0].last_us == outcome.end_us > 30_000_000
