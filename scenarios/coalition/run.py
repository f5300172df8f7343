"""One run: found the coalition, let events happen, say what came out."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from typing import Protocol

from tclearn.consensus.messages import Input, Node, Output
from tclearn.consensus.quorums.masks import Trust
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.storage.stores import Blobs

from ..adversaries import expanded
from ..errors import MisfitError
from ..runtime.barrier import Barrier
from ..runtime.clock import Clock, Scheduler
from ..runtime.context import RunContext
from ..runtime.directory import RunStore
from ..runtime.findings import Ending
from ..runtime.host import Host
from ..runtime.instances import InstanceConfig
from ..runtime.network import open_network
from ..runtime.nodes import judging_node
from ..runtime.own_adversary import OwnAdversary
from ..runtime.plan import Plan, plan_of
from ..runtime.trace import Trace, Word
from ..scenario.scenario import Scenario
from .barriers import is_over, judge_again, links_after
from .conclusion import End, conclude
from .founding import Coalition, batch_training_of, files_key
from .hospital.member import Hospital
from .learning.plan import TrainingPlan
from .learning.poisoning import in_slots
from .monitor.checker import InvariantChecker
from .monitor.lost_rounds import Outages
from .monitor.recorder import Recorder
from .monitor.run_monitor import Progress, RunMonitor
from .monitor.secrecy import secrecy_of
from .monitor.stall import StallDetector
from .monitor.traffic_meter import TrafficMeter
from .outcome import Outcome
from .state.shared import RunSegment, Shared
from .wire.verifier import Verifier

Stopped = Callable[[], int | None]
"""Asked before every event: the signal that asks the run to stop, if one came."""


class Follower(Protocol):
    """Looks on as a run happens, and sees more than the trace keeps."""

    def stepped(
        self, instance: str, time_us: int, event: Input, outputs: tuple[Output, ...]
    ) -> None:
        """An instance's node took an input in; what it wants done is carried out after this."""

    def traced(self, time_us: int, event: str, instance: str, words: Mapping[str, Word]) -> None:
        """A line was added to the trace."""

    def sent(self, sender: str, receivers: tuple[str, ...], message: object) -> None:
        """An instance put a message on its way."""


def simulate(
    scenario: Scenario,
    coalition: Coalition,
    directory: RunStore,
    progress: Progress,
    stopped: Stopped,
    follower: Follower | None = None,
    barrier: Barrier | None = None,
) -> Outcome:
    """Run a scenario; its ledgers, models and trace are in ``directory`` when this returns.

    Args:
        scenario: What to run.
        coalition: Founded on it.
        directory: Where to write.
        progress: Told of each height.
        stopped: Asked whether to stop.
        follower: Told of all that happens, where somebody wants to look; changes nothing.
        barrier: Where it goes on; None for a new run.

    Raises:
        StoreError: When the run cannot be written.
    """
    if scenario.seals_files:
        directory.seal(files_key(scenario, coalition))
    clock = Clock(0 if barrier is None else barrier.time_us)
    scenario = in_slots(expanded(scenario))
    plan = plan_of(
        scenario.hospitals,
        scenario.instances,
        coalition.quorum_sets,
        scenario.network,
        scenario.faults,
        scenario.seed,
    )
    if plan.adversary is not None and scenario.ledger.barrier_every is not None:
        path = ("ledger", "barrier_every")
        raise MisfitError(path, "no run goes on with what an adversary remembered; remove it")
    outages = Outages(scenario.faults, scenario.network.gst_us)
    checker = InvariantChecker(
        coalition.genesis, plan.honest, plan.awaited, coalition.poisonings, outages
    )
    loss_of = partial(_loss_on_g, coalition.plan, directory.models)
    recorder = Recorder(loss_of, len(scenario.founders))
    network = open_network(clock, links_after(plan.links, barrier))
    secrecy = secrecy_of(scenario, coalition, directory.models)

    def overhear(sender: str, receivers: tuple[str, ...], message: object) -> None:
        if follower is not None:
            follower.sent(sender, receivers, message)
        if secrecy is not None:
            secrecy.heard(message, clock.now_us)

    meter = TrafficMeter(network, overhear, sealed=scenario.seals_messages)
    stall = StallDetector(clock, plan, meter.worst_loss)
    awaited = plan.awaited or frozenset(scenario.instances)
    segment = RunSegment.after(barrier, scenario.ledger.barrier_every if plan.awaited else None)
    monitor = RunMonitor(
        clock, stall, checker, recorder, set(awaited), progress, directory, segment, secrecy
    )
    hear = None if follower is None else follower.traced
    kept_bytes = None if barrier is None else barrier.trace_bytes
    with Trace(directory.trace, hear, kept_bytes) as trace, ExitStack() as ledgers:
        patience_us, loses = scenario.protocol.catch_up_us, plan.loses_messages
        context = RunContext(clock, meter, monitor.externalized, trace.add, patience_us, loses)
        shared = Shared(
            scenario=scenario,
            coalition=coalition,
            directory=directory,
            batch=batch_training_of(scenario, coalition),
            verifier=Verifier(coalition.chain_id),
            observer=monitor,
            now=lambda: clock.now_us,
            hear=trace.add,
            segment=segment,
            plan=plan,
        )
        hosts = [_host(config, context, shared, follower, ledgers) for config in plan.configs]
        _let_adversary_in(plan, scenario, coalition, clock, monitor, hosts)
        if barrier is not None:
            judge_again(hosts, checker, recorder)
        for host, _ in hosts:
            host.join() if barrier is None else host.begin_again()
        end = _run(clock, monitor, scenario, stopped)
        while end.ending is Ending.FINISHED and is_over(segment, hosts, awaited):
            barrier = _halted(hosts, clock, trace, segment)
            directory.keep_barrier(barrier)
            meter.go_over(open_network(clock, links_after(plan.links, barrier)))
            segment.advance()
            monitor.begin_again(awaited)
            for host, _ in hosts:
                host.begin_again()
            end = _run(clock, monitor, scenario, stopped)
    waits = plan.loses_messages or any(host.waits for host, _ in hosts)
    if end.ending is Ending.STALLED and not waits:
        end = End(Ending.FINISHED)  # what hospitals repeat because of liars has all been heard
    known = list(_known(hosts, directory))
    return conclude(scenario, coalition, monitor, known, meter, trace, awaited, end)


def _let_adversary_in(
    plan: Plan,
    scenario: Scenario,
    coalition: Coalition,
    clock: Clock,
    monitor: RunMonitor,
    hosts: Iterable[tuple[Host, Hospital]],
) -> None:
    """Have the user's adversary, if there is one, begin before everybody else.

    Whoever was held once stays a liar: what it signed is on the ledger.
    """
    if plan.adversary is None:
        return

    def changed(hospital: NodeId, _: int, held: bool) -> None:
        if held:
            monitor.corrupted(hospital)

    adversary = OwnAdversary(*plan.adversary, coalition.trust, scenario.seed, clock, changed)
    for host, _ in hosts:
        adversary.join(host)
    clock.call(0, lambda _, __: adversary.start())


def _halted(
    hosts: Iterable[tuple[Host, Hospital]], clock: Clock, trace: Trace, segment: RunSegment
) -> Barrier:
    """Stop all hosts and forget what is under way: only the disks know where the run goes on."""
    for host, _ in hosts:
        host.halt()
    clock.forget()
    return Barrier(segment.until or 0, clock.now_us, trace.mark())


def _known(
    hosts: Iterable[tuple[Host, Hospital]], directory: RunStore
) -> Iterator[tuple[Host, Hospital]]:
    """Yield all but those that wanted to join and were not heard before the end."""
    for host, member in hosts:
        state = member.replica.state
        if state.ended and member.node not in state.logs:
            directory.forget(host.instance)
        else:
            yield host, member


def _host(
    config: InstanceConfig,
    context: RunContext,
    shared: Shared,
    follower: Follower | None,
    ledgers: ExitStack,
) -> tuple[Host, Hospital]:
    """Make one instance of the run, with files that ``ledgers`` closes."""
    member = Hospital(config, shared)
    ledgers.callback(member.stop)
    own = None if config.interposer is None else config.interposer.trusts

    def make_node() -> Node:
        trust = trust_of(member, own, shared.coalition)
        node = judging_node(shared.scenario.protocol, member.node, trust)
        return (
            node if follower is None else _Followed(node, config.instance, context.clock, follower)
        )

    host = Host(config, context, member, make_node)
    return host, member


@dataclass(frozen=True, slots=True)
class _Followed:
    """A node whose steps somebody sees."""

    node: Node
    instance: str
    clock: Scheduler
    follower: Follower

    def step(self, event: Input, /) -> tuple[Output, ...]:
        outputs = self.node.step(event)
        self.follower.stepped(self.instance, self.clock.now_us, event, outputs)
        return outputs


def _run(clock: Clock, monitor: RunMonitor, scenario: Scenario, stopped: Stopped) -> End:
    """Let events happen until nothing new is left, or time is up, or a signal comes.

    Once the correct hospitals are done, the others get as long as a slot waits for its candidate:
    what is under way arrives, witnesses cosign the last heads, and a hospital that is merely behind
    comes to its end.
    """
    limit_us = scenario.time_limit_us
    signal: int | None = None
    done = stalled = False

    def interrupted() -> bool:
        nonlocal limit_us, signal, done, stalled
        signal = stopped()
        if not monitor.waiting and not done:
            done = True
            limit_us = min(limit_us, clock.now_us + scenario.protocol.proposal_timeout_us)
        stalled = not done and monitor.stall.is_all()
        return signal is not None or stalled or clock.peek() > limit_us

    clock.play(interrupted)
    if signal is not None:
        return End(Ending.INTERRUPTED, signal)
    if stalled:
        return End(Ending.STALLED)
    return End(Ending.FINISHED if clock.quiet or done else Ending.TIME_LIMIT)


def _loss_on_g(plan: TrainingPlan, blobs: Blobs, candidate: ModelCandidate) -> float | None:
    """The loss of a recorded candidate on G: an observer's measurement, which no hospital sees."""
    try:
        return plan.global_loss(blobs.get(candidate.model.file))
    except BlobError:
        return None  # a gap in a table; what a hospital cannot read is its replica's to report


def trust_of(member: Hospital, own: QuorumSet | None, coalition: Coalition) -> Trust:
    """Whom the members trust that decide the next slot, as one instance takes it.

    Args:
        member: The instance.
        own: What it trusts itself, if it lies about that.
        coalition: Knows it of the founders.
    """
    members, node = member.replica.state.members, member.node
    if own is None and node in members.nodes and members.since == 1:
        return coalition.trust
    # The node of who is no member is never asked; it has to exist.
    others = next(iter(members.quorum_sets.values()))
    trusted = own or members.quorum_sets.get(node, others)
    return Trust({**members.quorum_sets, node: trusted})
