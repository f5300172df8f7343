"""Nodes that ask only when an answer may have changed, against nodes that ask at every message."""

import random
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.consensus.messages import (
    AgreementInput,
    Begin,
    Justified,
    Output,
    Receive,
    TimerExpired,
)
from tclearn.consensus.protocols.scp import BALLOT_TIMER, NOMINATION_TIMER, ScpNode
from tclearn.consensus.protocols.scp.order import contradicts, is_newer, move
from tclearn.consensus.protocols.scp.voting import Tally
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets, names_each_once
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import Nominate, ScpStatement
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.identity import NodeId
from tests.support.quorum_trees import NODES, tree
from tests.support.scp_network import SETTINGS, Network, flat
from tests.support.scp_statements import VALUES, some_statement

BEGIN = Begin(1, NODES[0], Digest(bytes(32)), sha256(b"previous"))


class Restless(ScpNode):
    """A node whose tallies note nothing, so that every message is followed up."""

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        outputs = super().step(event)
        if isinstance(event, Begin) and self._open is not None:
            for tally in (self._open.nomination.tally, self._open.balloting.tally):
                vars(tally)["rest"] = lambda _: None
        return outputs


class Both(ScpNode):
    """A node, and a restless one that has to do the same in every step."""

    def __init__(self, node: NodeId, trust: CompiledQuorumSets) -> None:
        super().__init__(node, trust)
        self.restless = Restless(node, trust)

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        outputs = super().step(event)
        assert outputs == self.restless.step(event)
        return outputs


@pytest.mark.slow
@pytest.mark.parametrize("setting", SETTINGS)
@pytest.mark.parametrize("seed", range(6))
def test_in_any_network_it_does_the_same(setting: str, seed: int) -> None:
    network = Network(SETTINGS[setting](), seed, make=Both)
    network.chaos(40 * len(network.live))
    network.justify_all()
    network.settle()
    assert len(network.decided) == len(network.live)


def some_nomination(rng: random.Random, claims: list[Digest]) -> Nominate:
    votes, accepted = (sorted(rng.sample(VALUES, rng.randint(0, 2))) for _ in range(2))
    return Nominate(1, rng.choice(claims), tuple(votes), tuple(accepted))


def some_event(rng: random.Random, claims: list[Digest]) -> AgreementInput:
    """Mostly statements, of whatever content: many contradict, some are insane."""
    dice = rng.random()
    if dice < 0.06:
        return Justified(1, rng.choice(VALUES))
    if dice < 0.10:
        return TimerExpired(1, rng.choice((NOMINATION_TIMER, BALLOT_TIMER)))
    make: Callable[[random.Random, list[Digest]], ScpStatement]
    make = some_nomination if dice < 0.4 else some_statement
    return Receive(rng.choice(NODES[1:]), make(rng, claims))


@pytest.mark.slow
@given(st.integers(0, 2**32))
def test_whatever_is_said_it_does_the_same(seed: int) -> None:
    rng = random.Random(seed)
    sets = [tree(rng, depth=2) for _ in range(3)]
    trust = CompiledQuorumSets({node: rng.choice(sets) for node in NODES})
    node = Both(NODES[0], trust)
    node.step(BEGIN)
    for _ in range(60):
        node.step(some_event(rng, list(trust.masks)))


def test_most_messages_are_not_followed_up(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = [0]
    senders = Tally.senders

    def counted(self: Tally[Any, Any], predicate: Callable[[Any], bool]) -> int:
        asked[0] += 1
        return senders(self, predicate)

    monkeypatch.setattr(Tally, "senders", counted)
    counts = []
    for make in (ScpNode, Restless):
        network = Network(flat(16), 1, make=make)
        for node in network.live:
            network.justify(node, VALUES[0])
        network.settle()
        assert len(network.decided) == 16
        counts.append(asked[0])
        asked[0] = 0
    assert 3 * counts[0] < 2 * counts[1]


def test_a_set_that_names_a_node_twice_may_lack_fewer_nodes_than_entries() -> None:
    a, b, c = NODES[:3]
    inner = tuple(QuorumSet(1, (node,)) for node in (b, c))
    once, twice = QuorumSet(2, (a,), inner), QuorumSet(2, (a,), (QuorumSet(1, (b,)),) * 2)
    trust = CompiledQuorumSets({a: once, b: twice, c: once})
    assert names_each_once(trust.mask_of(a))
    assert not names_each_once(trust.mask_of(b))


@given(st.integers(0, 2**32))
def test_a_move_is_what_the_two_rules_say(seed: int) -> None:
    rng = random.Random(seed)
    make = rng.choice((some_statement, some_nomination))
    claims = [sha256(b"claim")]
    old, new = make(rng, claims), make(rng, claims)
    assert move(old, new) == (is_newer(old, new), contradicts(old, new))
