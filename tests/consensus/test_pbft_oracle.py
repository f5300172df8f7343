"""PBFT against an independent simulator: csienslab/BFT-Simulator (Wang et al., DSN 2022).

Its PBFT under delays N(250 ms, 50 ms), drawn anew for each message and cut off at 0, measured over
many runs without faults: see `ORACLE`. Read from its sources, this is what it sends and counts:

- a message is counted when it is sent, once for each receiver, never for the sender itself: a
  broadcast counts n - 1; a sender's own prepare and commit are in its log at once, without delay;
- the primary broadcasts the pre-prepare *and* a prepare (its authors mark that one as superfluous);
  every backup a prepare; every node that is prepared a commit: (n - 1)(1 + n + n);
- who decides broadcasts a "decide" and, as the first sequence number is a multiple of the
  checkpoint period, a "checkpoint"; neither shortens anything here, as they arrive after the end;
- the run ends, and counting stops, when n - f nodes have decided, f = floor((n - 1) / 3): by then
  every node has sent its commit, so that the total is exactly
  (n - 1)(1 + 2n + 2(n - f)) = 825, 3,379, 13,545 and 54,483;
- a quorum is 2f + 1 nodes, whatever n is. With n = 32 that is 21, and two such quorums need share
  no more than f nodes: fine for a comparison, unsafe as a rule (`two_thirds_of` says 22).

Our replica sends no superfluous prepare, takes the pre-prepare for it, and leaves "decide" and
checkpoints to the ledger. The test therefore runs it over the same network to the same end and adds
what only the oracle sends: n - 1 for the primary's prepare and 2(n - 1) for each decision.
"""

import random
from dataclasses import dataclass
from heapq import heappop, heappush
from statistics import fmean

import pytest

from tclearn.consensus.leaders import leader_of
from tclearn.consensus.messages import Begin, Broadcast, Externalize, Justified, Output, Receive
from tclearn.consensus.protocols.pbft import PbftNode, PbftTimeouts
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

pytestmark = pytest.mark.slow

VALUE, ABSENT = Digest(b"v" * 32), Digest(bytes(32))
TOLERANCE = 0.01


@dataclass(frozen=True)
class Measured:
    """What the oracle reports for a number of nodes."""

    latency_ms: tuple[float, float]
    messages: int
    runs: int
    """How many runs of ours are averaged: the latency of one run varies by 15 ms at n = 16."""


ORACLE = {
    16: Measured((789, 798), 825, 150),
    32: Measured((791, 796), 3_379, 50),
    64: Measured((799, 804), 13_545, 10),
    128: Measured((800, 805), 54_483, 3),
}


def one_run(count: int, seed: int) -> tuple[float, int]:
    """The time in milliseconds at which n - f nodes have decided, and the messages sent by then."""
    dice = random.Random(seed)
    nodes = [NodeId(f"n{number:03}") for number in range(count)]
    faults = (count - 1) // 3
    trust = CompiledQuorumSets(dict.fromkeys(nodes, QuorumSet(2 * faults + 1, tuple(nodes))))
    timeouts = PbftTimeouts(request_us=9_000_000, cap_us=60_000_000)
    machines = {node: PbftNode(node, trust, timeouts) for node in nodes}
    queue: list[tuple[float, int, NodeId, Receive]] = []
    sent = decided = 0
    now_ms = 0.0

    def carry_out(node: NodeId, outputs: tuple[Output, ...]) -> None:
        nonlocal sent, decided
        for output in outputs:
            if isinstance(output, Broadcast):
                event = Receive(node, output.statement)
                for other in nodes:
                    if other != node:
                        sent += 1
                        arrival_ms = now_ms + max(0.0, dice.gauss(250, 50))
                        heappush(queue, (arrival_ms, sent, other, event))
            elif isinstance(output, Externalize):
                decided += 1

    primary = leader_of(1, nodes)
    for node in [*(node for node in nodes if node != primary), primary]:
        machines[node].step(Begin(1, primary, ABSENT, ABSENT))
        carry_out(node, machines[node].step(Justified(1, VALUE)))
    while decided < count - faults:
        now_ms, _, node, event = heappop(queue)
        carry_out(node, machines[node].step(event))
    only_of_the_oracle = (count - 1) + 2 * (count - 1) * decided
    return now_ms, sent + only_of_the_oracle


@pytest.mark.parametrize("count", ORACLE)
def test_latency_and_messages_agree_with_an_independent_simulator(count: int) -> None:
    oracle = ORACLE[count]
    runs = [one_run(count, seed) for seed in range(oracle.runs)]
    latency_ms = fmean(latency for latency, _ in runs)
    messages = fmean(sent for _, sent in runs)
    assert latency_ms == pytest.approx(fmean(oracle.latency_ms), rel=TOLERANCE)
    assert messages == pytest.approx(oracle.messages, rel=TOLERANCE)


@pytest.mark.parametrize("count", ORACLE)
def test_the_oracle_s_count_is_its_closed_form(count: int) -> None:
    faults = (count - 1) // 3
    assert ORACLE[count].messages == (count - 1) * (1 + 2 * count + 2 * (count - faults))
