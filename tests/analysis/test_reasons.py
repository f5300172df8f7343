"""The reasons for steps and waits, against brute force and against the protocols themselves."""

import random
import re
from collections import Counter
from dataclasses import replace

import pytest

import tclearn
from tclearn.analysis.history import recorder
from tclearn.analysis.history.reasons import (
    describe_wait,
    describe_waits,
    explain_step,
    explain_wait,
)
from tclearn.analysis.history.rules import Rule
from tclearn.analysis.history.run_slots import explain_halt
from tclearn.analysis.history.steps import StepKind
from tclearn.analysis.history.trial import record_trial
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import Externalized, ViewCommit
from tclearn.reports.run.sequence_part import draw_slots
from tclearn.reports.sequence.picture import narrate_step
from tclearn.simulation.consensus_only.trial import Trial
from tests.support.fbas_random import quorums_despite, subsets
from tests.support.trials import coalition, silent

NODES = tuple(coalition(6))


def draw_quorum_sets(rng):
    """Each node trusts itself and some others, of which some may form a group."""

    def draw(node):
        others = rng.sample([other for other in NODES if other != node], rng.randint(2, 5))
        cut = rng.choice([0, 0, 2])
        inner = (QuorumSet(rng.randint(1, 2), tuple(others[:cut])),) if cut else ()
        entries = 1 + len(others[cut:]) + len(inner)
        return QuorumSet(rng.randint(entries // 2 + 1, entries), (node, *others[cut:]), inner)

    return {node: draw(node) for node in NODES}


def satisfies(nodes, quorum_set):
    inner = sum(satisfies(nodes, each) for each in quorum_set.inner_sets)
    return len(set(nodes) & set(quorum_set.validators)) + inner >= quorum_set.threshold


def has_quorum(node, nodes, sets):
    quorums = quorums_despite({each: sets[each] for each in nodes}, frozenset())
    return any(satisfies(quorum, sets[node]) for quorum in quorums)


def blocks(node, nodes, sets):
    return all(some & nodes for some in subsets(sets) if satisfies(some, sets[node]))


def test_a_reason_is_given_exactly_if_brute_force_bears_it_out():
    kinds = Counter()
    for seed in range(150):
        rng = random.Random(seed)
        sets = draw_quorum_sets(rng)
        node, *others = rng.sample(NODES, rng.randint(2, 6))
        present = {node, *others}
        heard = {ViewCommit(1, 0, b"A"): present}
        for is_blocking in (False, True):
            rule = Rule("acts", "has spoken", lambda _: True, is_blocking)
            true = blocks(node, {*others}, sets) if is_blocking else has_quorum(node, present, sets)
            assert bool(explain_step(node, [rule], heard, sets)) == true

        wait = explain_wait(node, present, heard, sets, {})
        assert (wait is None) == has_quorum(node, present, sets)
        if wait is None:
            continue
        kinds[wait.through is None] += 1
        missing = dict(wait.missing).keys()
        assert not missing & present
        assert has_quorum(node, present | missing, sets)
        needed, found = re.match(r"It needs (\d).*? hears (\d)", describe_wait(wait)).groups()
        assert (found >= needed) == bool(wait.through) == satisfies(present, sets[node])
        if wait.through:
            assert wait.through[0] in present
            assert not satisfies(present, sets[wait.through[0]])
    assert min(kinds[True], kinds[False]) > 15


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["scp", "pbft"])
def test_the_slot_is_decided_once_the_missing_hospitals_are_restored(protocol):
    halts = 0
    for seed in range(25):
        rng = random.Random(seed)
        sets, absent = draw_quorum_sets(rng), set(rng.sample(NODES, rng.randint(1, 2)))
        trial = Trial(sets, protocol, seed=seed, mode="judged", waits_for_stranded=True)
        trial = replace(trial, time_limit_us=200_000_000)
        history, _ = record_trial(replace(trial, faults=silent(sorted(absent))))
        running = set(NODES) - absent
        undecided = {node for node in running if not history.states[node].startswith("decided")}
        waiting = {node for node, wait in history.waits.items() if not wait.lacks_late_votes}
        assert waiting == {n for n in undecided if not has_quorum(n, running, sets)}
        named = {node for wait in history.waits.values() for node, _ in wait.missing}
        assert named <= absent
        restored, _ = record_trial(replace(trial, faults=silent(sorted(absent - named))))
        assert all(restored.states[node].startswith("decided") for node in waiting), seed
        halts += bool(history.waits)
    assert halts > 10


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["scp", "pbft"])
def test_each_step_that_needs_others_has_a_reason_and_it_is_true(protocol, monkeypatch):
    def explain_and_check(node, rules, heard, sets):
        decided = [each for said in heard if isinstance(said, Externalized) for each in heard[said]]
        claimed = sets | {each: QuorumSet(1, (each,)) for each in decided if each != node}
        for rule in rules:
            if reason := explain_step(node, [rule], heard, sets):
                backers = {each for said in heard if rule.counts(said) for each in heard[said]}
                assert (blocks if rule.is_blocking else has_quorum)(node, backers, claimed)
                return reason
        return ""

    monkeypatch.setattr(recorder, "explain_step", explain_and_check)
    needs_others = re.compile(r"signs '(commit|new view|confirm|extern|prepare \(1)|decides \w$")
    for seed in range(12):
        history, _ = record_trial(Trial(draw_quorum_sets(random.Random(seed)), protocol, seed=seed))
        steps = [step for step in history.steps if needs_others.match(step.words)]
        assert steps
        assert [step for step in steps if not step.reason] == []


@pytest.mark.parametrize("protocol", ["scp", "pbft"])
def test_a_hospital_decides_with_the_very_statement_that_completes_its_quorum(protocol):
    history, _ = record_trial(Trial(coalition(7), protocol))
    reasons = [step.reason for step in history.steps if step.kind is StepKind.DECIDE]
    assert [reason.rpartition(". ")[2] for reason in reasons] == ["It needs 5 of 7, and has 5."] * 7


def test_a_quorum_is_lost_through_the_slices_of_another_hospital():
    sets = {
        "a": QuorumSet(2, ("a", "b")),
        "b": QuorumSet(2, ("b", "c")),
        "c": QuorumSet(1, ("c",)),
        "unrelated": QuorumSet(1, ("c",)),
    }
    absences = {"c": "silent since round 2"}
    waits = {node: explain_wait(node, {"a", "b"}, {}, sets, absences) for node in "ab"}
    own, indirect = describe_waits(waits)
    assert own == "b waits. It needs 2 of 2, and hears 1; c has been silent since round 2."
    assert indirect.endswith("but depends on b, whose quorum set needs 2 of 2, and has 1.")


def test_a_protocol_with_other_rules_gets_no_reason():
    trial = Trial(coalition(4), "majority", faults=silent(["h03", "h04"]), mode="judged")
    history, _ = record_trial(trial)
    assert (history.decisions, history.waits) == ({}, {})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "slot", "reason"),
    [
        (
            "faults: [{kind: silence, hospital: [c, d], from_round: 2}]",
            2,
            "Each needs 3 of 4, and hears 2; c and d have been silent since round 2.",
        ),
        (
            "protocol: pbft\nfaults: [{kind: crash, hospital: [c, d], at: 120 ms}]",
            1,
            "Each needs 3 of 4, and hears 2; c and d have been down since 0.12 s.",
        ),
        (
            "protocol: pbft\nfaults: [{kind: partition, groups: [[a, b, c], [d]], heal: never}]",
            1,
            (
                "It needs 3 of 4, and hears 1; a, b and c have been out of reach, because d "
                "has been cut off since the start."
            ),
        ),
    ],
)
def test_a_run_and_its_diagram_give_the_same_reason_for_a_halt(keys, slot, reason, tmp_path):
    base = "scenario: halt\nhospitals: [a, b, c, d]\nrounds: 2\nmodel: logistic\nsignature: Ed25519"
    run = tclearn.run(f"{base}\ntraining: {{baselines: none}}\n{keys}", tmp_path / "run", workers=1)
    (sentence,) = explain_halt(run)
    assert sentence.endswith(f"for block {slot}. {reason}")
    (diagram,) = draw_slots(run, None, [slot], others=False).diagrams
    assert diagram.summary.endswith(reason)
    assert any(reason.partition(" ")[2] in narrate_step(step) for step in diagram.history.steps)
    (run.path / "trace.jsonl").unlink()
    assert explain_halt(run) == ()
