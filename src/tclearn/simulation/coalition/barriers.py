"""Barriers: the points from which a killed run resumes with the same result.

At a fixed interval of blocks, all hospitals stop once they hold the same chain. They discard their
memory and restart over a freshly seeded network. Everything after a barrier thus depends only on
files and a time, whether or not the program was killed. Only the state of each chain stays in
memory: it follows from the files, and reading them again would cost more at every barrier. Open
requests are written to a file first (`state.kept_requests`).
"""

from collections.abc import Sequence, Set
from dataclasses import replace
from itertools import islice

from tclearn.config.rng import stream_seed
from tclearn.consensus.statements import Verdict
from tclearn.ledger import chain
from tclearn.ledger.format.block import core_hash
from tclearn.ledger.seal_verification import build_seal_context, sealed_statements

from ..engine.host import Host
from ..engine.network import Links
from ..engine.resume_point import Barrier
from .hospital.hospital import Hospital
from .learning.round_numbers import RoundNumbers
from .monitor.run_monitor import RunMonitor
from .state.shared import RunSegment
from .wire.restarts import Restarts

Hosts = Sequence[tuple[Host, Hospital]]


def is_over(segment: RunSegment, hosts: Hosts, awaited: Set[str]) -> bool:
    """Whether all awaited instances have reached the barrier, and the ledger has not ended."""
    states = [member.replica.state for host, member in hosts if host.instance in awaited]
    return bool(states) and all(each.height == segment.until and not each.ended for each in states)


def reseed_links(links: Links, barrier: Barrier | None) -> Links:
    """The network after a barrier: the same links, with new random streams."""
    if barrier is None:
        return links
    return replace(links, seed=stream_seed(links.seed, "barrier", barrier.height))


def replay_to_monitors(
    hosts: Hosts, monitor: RunMonitor, rounds: RoundNumbers, restarts: Restarts
) -> None:
    """Pass the ledgers of a resumed run to its monitors and to `restarts`, block by block.

    Events that no ledger holds are lost: unrecorded violations and verdicts, and traffic.
    """
    checker, recorder = monitor.checker, monitor.recorder
    replicas = [(host.instance, member.node, member.replica.blocks()) for host, member in hosts]
    states = {}
    for instance, _, blocks in replicas:
        genesis = next(iter(blocks))
        states[instance] = chain.start(genesis, core_hash(genesis.core))
    highest = max(member.replica.state.height for _, member in hosts)
    for _ in range(highest):
        read = [(*each[:2], block) for each in replicas for block in islice(each[2], 1)]
        before = dict(states)
        for instance, node, block in read:
            value, state = core_hash(block.core), states[instance]
            rounds.opened(state.height + 1, state.round_count + 1)
            for signed in sealed_statements(block, value, build_seal_context(state, node)):
                checker.said(signed.node, signed.statement)
                if signed.node == instance and isinstance(signed.statement, Verdict):
                    recorder.said(instance, signed.statement, block.core.time_us)
            states[instance] = chain.extend(state, block, value)
        for instance, _, block in read:
            restarts.remember(block)
            checker.appended(instance, block, block.core.time_us)
            if monitor.secrecy is not None:
                monitor.secrecy.appended(block, block.core.time_us)
            after = states[instance]
            recorder.appended(instance, block, before[instance], after, block.core.time_us)
