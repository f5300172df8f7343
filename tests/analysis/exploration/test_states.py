"""What exploration remembers changes nothing: states and configurations against plain play."""

import random
from typing import Any

import pytest

from tclearn.analysis.exploration.twins import lockstep as lockstep_module
from tclearn.analysis.exploration.twins.case import Case
from tclearn.analysis.exploration.twins.configurations import Configuration, Round, RoundTiming
from tclearn.analysis.exploration.twins.lockstep import Lockstep
from tclearn.analysis.exploration.twins.space import Bounds, Space
from tclearn.analysis.exploration.twins.trace import trace
from tclearn.consensus.messages import AgreementInput, Begin, Broadcast, Justified, Receive
from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId
from tests.support.exploration import system

pytestmark = pytest.mark.slow

PROTOCOLS = ["majority", "authority", "pbft", "scp"]


def outcome(configuration: Configuration) -> list[Any]:
    """All that can be seen of a configuration."""
    return [
        configuration.now_us,
        configuration.round_number,
        configuration.violation,
        *(
            (state.decided, state.signed, state.timers, state.accused)
            for state in configuration.states
        ),
    ]


@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("loses", [False, True])
def test_what_was_played_before_changes_no_case(protocol: str, loses: bool) -> None:
    of = system(protocol, 4)
    space = Space(of, Bounds(3, 1, mutations=True))
    rng = random.Random(7)
    cases = [space.case(rng.randrange(space.size)) for _ in range(10)]
    shared = Lockstep(of, RoundTiming(loses=loses))
    for case in cases:
        shared.play(case)
    for case in cases[:4]:
        fresh = Lockstep(of, RoundTiming(loses=loses))
        assert outcome(shared.play(case)) == outcome(fresh.play(case))
        assert trace(shared, case).lines == trace(fresh, case).lines


def test_forgetting_changes_no_case(monkeypatch: pytest.MonkeyPatch) -> None:
    of = system("pbft", 4)
    space = Space(of, Bounds(2, 1))
    cases = [space.case(number) for number in range(0, space.size, space.size // 6)]
    lockstep = Lockstep(of, RoundTiming())
    kept = [outcome(lockstep.play(case)) for case in cases]
    monkeypatch.setattr(lockstep_module, "CACHE_SIZE_MAX", 10)
    forgetful = Lockstep(of, RoundTiming())
    assert [outcome(forgetful.play(case)) for case in cases] == kept


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_node_that_is_set_back_goes_on_as_the_one_that_stood_there(protocol: str) -> None:
    """Beside each node runs another one that stands elsewhere before every step."""
    of = system(protocol, 4)
    nodes = {each: of.make(each) for each in of.hospitals}
    others = {each: of.make(each) for each in of.hospitals}
    values = [digest("test/value", [number]) for number in range(2)]
    begin = Begin(1, of.hospitals[0], values[0], Digest(bytes(32)))
    mail = [(each, event) for each in of.hospitals for event in opening(begin, values, each)]
    steps = 0
    while mail and steps < 300:
        receiver, event = mail.pop(0)
        if steps >= len(of.hospitals) * 2:
            others[receiver].step(Receive(of.hospitals[steps % 4], Vote(1, values[0])))
            others[receiver].restore(nodes[receiver].snapshot())
        outputs = nodes[receiver].step(event)
        assert others[receiver].step(event) == outputs
        assert others[receiver].snapshot() == nodes[receiver].snapshot()
        steps += 1
        for output in outputs:
            if isinstance(output, Broadcast):
                said = Receive(receiver, output.statement)
                mail += [(peer, said) for peer in of.hospitals if peer != receiver]
    assert steps > 4


def opening(begin: Begin, values: list[Digest], node: NodeId) -> list[AgreementInput]:
    return [begin, Justified(1, values[node == "hospital-4"])]


def test_a_snapshot_is_the_same_whatever_scp_heard_first() -> None:
    of = system("scp", 4)
    values = [digest("test/value", [number]) for number in range(2)]
    begin = Begin(1, of.hospitals[0], values[0], Digest(bytes(32)))
    said: list[Receive] = []
    for peer in of.hospitals[1:]:
        node = of.make(peer)
        outputs = (*node.step(begin), *node.step(Justified(1, values[1])))
        said += [Receive(peer, each.statement) for each in outputs if isinstance(each, Broadcast)]
    snapshots = set()
    for order in (said, said[::-1]):
        node = of.make(of.hospitals[0])
        node.step(begin)
        for heard in order:
            node.step(heard)
        snapshots.add(node.snapshot())
    assert len(said) >= 1
    assert len(snapshots) == 1


# Rounds


def watched(case: Case, pace: RoundTiming) -> list[Round]:
    rounds: list[Round] = []
    Lockstep(system("majority", 4), pace).play(case, rounds.append)
    return rounds


CUT = Case(None, (), (0, 0, 0, 0), ((0, 0, 0, 1), (0, 1, 1, 1)))


def test_across_a_cut_messages_wait_until_it_is_gone() -> None:
    arrived = [[len(parcels) for parcels in each.arrived] for each in watched(CUT, RoundTiming())]
    # One instance of four is cut off, then another; nothing that was said is missing at the end.
    assert arrived[:3] == [[0, 0, 0, 0], [2, 2, 2, 0], [0, 1, 1, 2]]


def test_across_a_cut_messages_are_lost_if_asked_for() -> None:
    arrived = [
        [len(parcels) for parcels in each.arrived] for each in watched(CUT, RoundTiming(loses=True))
    ]
    # The one that was cut off never hears what was said, and no events remain.
    assert arrived == [[0, 0, 0, 0], [2, 2, 2, 0]]


def test_a_round_in_which_nothing_arrives_lasts_until_the_next_timer() -> None:
    of = system("pbft", 4)
    rounds: list[Round] = []
    lonely = Case(0, (), (0, 0, 0, 0), ((0, 1, 1, 1), (0, 1, 1, 1)))
    Lockstep(of, RoundTiming(patience=4)).play(lonely, rounds.append)
    first = next(
        each for each in rounds[1:] if any(step and step.expired_timers for step in each.steps)
    )
    assert first.after.now_us == of.timeout_us
    assert first.after.round_number == 1  # nothing reached anybody: the round lasted so long
