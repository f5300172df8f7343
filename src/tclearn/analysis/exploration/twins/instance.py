"""Runs one instance (a hospital or its twin) of a case, one round at a time.

The node runs in the `Host` of the simulation engine, as it does in a real run. The classes here
replace the host's surroundings: `AssignedValues` stands in for training and ledger, `StoppedClock`
for the event queue, and `Outbox` for the network. No time passes within a step, and messages are
kept for the next round.

Nodes are pure, so a step depends only on the state, the time and the inputs. `States` computes each
step once; the two instances of a hospital share their states.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, cast

from tclearn.consensus.errors import ConsensusError
from tclearn.consensus.messages import (
    Accuse,
    Begin,
    Input,
    Justified,
    Receive,
    Restorable,
)
from tclearn.consensus.proofs.forensics import Signed, contradiction
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.engine.context import RunContext
from tclearn.simulation.engine.host import Host
from tclearn.simulation.engine.instances import InstanceConfig
from tclearn.simulation.engine.network import Traffic
from tclearn.simulation.engine.nodes import as_bare_node
from tclearn.simulation.engine.payload import (
    NO_COST,
    Attachments,
    Cost,
    Effects,
    Finished,
    HostMessage,
    MemoryPayload,
    SlotOpened,
    SyncRequest,
)
from tclearn.simulation.engine.protocol_plugin import ProtocolPlugin
from tclearn.simulation.engine.timers import Due
from tclearn.simulation.engine.trace import TraceField

from ..system import System

_EXPIRIES_MAX = 1000
"""The limit on timers that expire at once at one instance; more indicate a faulty protocol."""


@dataclass(frozen=True, slots=True, eq=False)
class Inputs:
    """A batch of inputs that a node receives together. Equal batches are one object."""

    events: tuple[Input, ...]
    """The inputs, in the order of delivery."""
    slot: ClassVar[None] = None
    size_bytes: ClassVar[int] = 0
    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class Outgoing:
    """A sent statement, with the supporting statements that its receivers process first."""

    node: NodeId
    """The signer."""
    statement: Statement
    supporting: tuple[Signed, ...] = ()
    """Other hospitals' statements that are forwarded as evidence, as in `Broadcast`."""
    to: tuple[str, ...] | None = None
    """The receiving hospitals; None for all."""
    slot: ClassVar[None] = None
    size_bytes: ClassVar[int] = 0
    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class InstanceSnapshot:
    """The state of an instance between two rounds."""

    hospital: NodeId
    slot: int
    """The open slot."""
    node: Hashable
    timers: tuple[Due, ...]
    """The running timers, in order of expiry."""
    decided: Digest | None
    """The first value that the instance decided, if any."""
    signed: tuple[Statement, ...]
    """Every statement that the instance signed, in order."""
    accused: frozenset[NodeId]
    """The hospitals that the instance caught equivocating."""
    broken: str | None
    """How the instance itself violated the protocol, such as by deciding twice; None if it did
    not."""
    uncertified: bool
    """Whether a custom protocol decided without a certificate."""


class AssignedValues(MemoryPayload):
    """A stand-in for training and ledger, which is told the values that may be decided.

    It implements `engine.payload.Payload`.
    """

    def __init__(self, hospital: NodeId, opening: SlotOpened) -> None:
        self.slot = opening.slot
        """The slot that is open, or was."""
        self.decision: Digest | None = None
        self.signed: list[Statement] = []
        self.accused: set[NodeId] = set()
        self.broken: str | None = None
        self._hospital = hospital
        self._opening = opening

    def decide(self, _: str, __: int, value: Digest) -> None:
        """Note a decision of the node."""
        if self.decision is not None and self.decision != value:
            self.broken = self.broken or f"{self._hospital} decided twice"
        self.decision = self.decision or value

    def open(self) -> SlotOpened | Finished:
        """Open the one slot, as long as it is not decided."""
        if self.decision is None:
            return self._opening
        return Finished(self.slot + 1, helps=True)

    def describe(self, message: HostMessage) -> Mapping[str, TraceField] | None:
        """Return None: an exploration writes no trace."""
        return None

    def handle(self, sender: str, message: HostMessage) -> Effects:
        """Pass the delivered inputs on to the node."""
        return message.events if isinstance(message, Inputs) else ()

    def due(self, key: str, slot: int | None) -> Effects:
        """Do nothing: this payload sets no timers."""
        return ()

    def persist(self, name: str, statements: Sequence[Signed]) -> None:
        """Keep nothing: instances never crash."""

    def record(self, statement: Statement) -> None:
        """Record a statement, and check it against the earlier ones."""
        for earlier in self.signed:
            reason = contradiction(earlier, statement)
            if reason is not None:
                self.broken = self.broken or f"{self._hospital} contradicted itself: {reason}"
        if statement not in self.signed:
            self.signed.append(statement)

    def current_statements(self) -> Sequence[Statement]:
        """Return no statements to recover: instances never crash."""
        return ()

    def wrap(self, statement: Statement, supporting: Sequence[Signed], *, again: bool) -> Outgoing:
        """The message for a statement."""
        return Outgoing(self._hospital, statement, tuple(supporting))

    def lie(self, statement: Statement, supporting: Sequence[Signed], *, again: bool) -> Outgoing:
        """Wrap a Byzantine statement like any other; mutations are applied between rounds."""
        return self.wrap(statement, supporting, again=again)

    def values(self) -> Sequence[Digest]:
        """Return no values: mutations choose theirs between two rounds."""
        return ()

    def validate(self, candidate: Digest) -> None:
        """Return None: a case has no candidates to validate."""
        return

    def accuse(self, accusation: Accuse) -> None:
        """Record the hospital that the node accuses of equivocation."""
        self.accused.add(accusation.node)

    def decided(self, value: Digest) -> Effects:
        """Do nothing: there is no ledger to append the decision to."""
        return ()

    def serve(self, request: SyncRequest, attachments: Attachments) -> tuple[Cost, None]:
        """Return no answer: a case has no state sync."""
        return NO_COST, None


class StoppedClock:
    """A clock without events; each round checks for itself which timers are due."""

    now_us = 0

    def call(self, *what: Any, **named: Any) -> None:
        """Ignore the call: this clock has no events."""

    def cancel(self, owner: object) -> None:
        """Do nothing, because this clock has no pending calls."""


class Outbox:
    """The network of one instance, which only collects the messages that it sends."""

    def __init__(self, peers: tuple[str, ...]) -> None:
        self._peers = peers
        self.sent: list[Outgoing] = []
        self.receive: Callable[[str, Any], None]

    def connect(self, instance: str, receive: Callable[[str, Any], None]) -> None:
        """Store the callback that delivers messages to the instance."""
        self.receive = receive

    def send(
        self, sender: str, receiver: str, message: Any, size_bytes: int, slot: int | None = None
    ) -> None:
        """Keep a message."""
        self.sent.append(message)

    def broadcast(
        self,
        sender: str,
        receivers: tuple[str, ...],
        message: Any,
        size_bytes: int,
        slot: int | None = None,
    ) -> None:
        """Collect a message; the round decides when its receivers get it."""
        self.sent.append(message if receivers == self._peers else replace(message, to=receivers))

    def traffic(self) -> Mapping[tuple[str, str], Traffic]:
        """Report no traffic: an exploration does not count it."""
        return {}

    def transfer_us(self, sender: str, receiver: str, size_bytes: int) -> int:
        """Return 0: transfers take no time here."""
        return 0

    def is_carrying(self, sender: str, receiver: str) -> bool:
        """Return False: no transfer is ever in progress."""
        return False

    def losses(self) -> set[float]:
        """Return no loss rates: no message is lost at random."""
        return set()

    def total(self) -> Traffic:
        """Report no traffic: an exploration does not count it."""
        return Traffic()


class Instance:
    """One running copy of a hospital, in a `Host` that can be restored to a snapshot."""

    def __init__(
        self,
        hospital: NodeId,
        peers: tuple[NodeId, ...],
        node: Restorable,
        begin: Begin,
        values: Iterable[Digest],
    ) -> None:
        """Open the slot, with some values justified."""
        justified = tuple(Justified(begin.slot, value) for value in values)
        opening = SlotOpened(
            begin.slot, begin.leader, begin.absent, begin.previous, begin.excluded, justified
        )
        self._hospital = hospital
        self._node = node
        self._payload = AssignedValues(hospital, opening)
        self._clock, self._outbox = StoppedClock(), Outbox(peers)
        context = RunContext(self._clock, self._outbox, self._payload.decide, None, 0)
        self._host = Host(
            InstanceConfig(hospital, peers), context, self._payload, lambda: as_bare_node(node)
        )
        self._run_checked(self._host.start)

    def restore(self, snapshot: InstanceSnapshot) -> None:
        """Restore the state of any instance of this hospital."""
        payload = self._payload
        payload.decision, payload.broken = snapshot.decided, snapshot.broken
        payload.signed, payload.accused = list(snapshot.signed), set(snapshot.accused)
        payload.slot, self._outbox.sent = snapshot.slot, []
        self._node.restore(snapshot.node)
        self._host.restore(snapshot.slot, snapshot.timers, decided=snapshot.decided is not None)

    def play(self, now_us: int, parcels: Iterable[Inputs]) -> tuple[str, ...]:
        """Deliver the inputs, then expire the timers that are due and return their names."""
        self._clock.now_us = now_us
        expired: list[str] = []

        def act() -> None:
            for parcel in parcels:
                self._outbox.receive("", parcel)
            for _ in range(_EXPIRIES_MAX):
                due = self._host.timers.due()
                if not due or due[0][0] > now_us:
                    return
                expired.append(due[0][1])
                self._host.timers.ring(due[0][1])

        self._run_checked(act)
        return tuple(expired)

    def capture(self) -> tuple[InstanceSnapshot, tuple[Outgoing, ...]]:
        """Return a snapshot of the instance, and the statements it has sent since the last call."""
        payload = self._payload
        sent, self._outbox.sent = tuple(self._outbox.sent), []
        snapshot = InstanceSnapshot(
            self._hospital,
            payload.slot,
            self._node.snapshot(),
            self._host.timers.due(),
            payload.decision,
            tuple(payload.signed),
            frozenset(payload.accused),
            payload.broken,
            isinstance(self._node, ProtocolPlugin) and self._node.uncertified,
        )
        return snapshot, sent

    def _run_checked(self, act: Callable[[], None]) -> None:
        """Run an action, and record a failure of the node's internal invariants."""
        try:
            act()
        except ConsensusError as error:
            self._payload.broken = self._payload.broken or f"{self._hospital} failed: {error}"


NEVER = 2**63
"""A time later than any that a case reaches."""


@dataclass(slots=True, eq=False)
class State:
    """The state of an instance. Equal states are one object."""

    snapshot: InstanceSnapshot
    """Everything that the instance's later steps depend on."""
    steps: dict[tuple[int, tuple[Inputs, ...]], "Step"] = field(default_factory=dict)
    """The cached steps from this state, by time and inputs."""
    protocol: object = None
    """The cache of `States.protocol_in`."""

    @property
    def hospital(self) -> NodeId:
        """The hospital under whose key the instance runs."""
        return self.snapshot.hospital

    @property
    def timers(self) -> tuple[Due, ...]:
        """The running timers, in order of expiry."""
        return self.snapshot.timers

    @property
    def decided(self) -> Digest | None:
        """The first value that the instance decided, if any."""
        return self.snapshot.decided

    @property
    def signed(self) -> tuple[Statement, ...]:
        """Every statement that the instance signed, in order."""
        return self.snapshot.signed

    @property
    def accused(self) -> frozenset[NodeId]:
        """The hospitals that the instance caught equivocating."""
        return self.snapshot.accused

    @property
    def broken(self) -> str | None:
        """How the instance itself violated the protocol; None if it did not."""
        return self.snapshot.broken

    @property
    def due_us(self) -> int:
        """The time at which the next timer expires; `NEVER` if none is running."""
        return self.snapshot.timers[0][0] if self.snapshot.timers else NEVER


@dataclass(frozen=True, slots=True, eq=False)
class Step:
    """The step of an instance in a round."""

    state: State
    sent: tuple[Outgoing, ...]
    """The messages that the instance sent."""
    expired_timers: tuple[str, ...]
    """The timers that expired."""


class States:
    """A cache of all instance states that were reached, and of the steps between them."""

    def __init__(self, system: System) -> None:
        self._system = system
        self._instances: dict[NodeId, Instance] = {}
        self._current: dict[NodeId, State] = {}
        self._states: dict[InstanceSnapshot, State] = {}
        self._roots: dict[tuple[Begin, NodeId, tuple[Digest, ...]], Step] = {}
        self._parcels: dict[tuple[Input, ...], Inputs] = {}
        self.step_count = 0
        """Steps that were computed, not looked up."""

    def __len__(self) -> int:
        return len(self._states)

    def root(self, begin: Begin, hospital: NodeId, values: tuple[Digest, ...]) -> Step:
        """Return the first step of an instance, which opens the slot with some values justified."""
        key = (begin, hospital, values)
        step = self._roots.get(key)
        if step is None:
            node = self._system.make(hospital)
            peers = tuple(each for each in self._system.hospitals if each != hospital)
            self._instances[hospital] = Instance(hospital, peers, node, begin, values)
            step = self._roots[key] = self._record_step(hospital, ())
        return step

    def step(self, state: State, now_us: int, parcels: tuple[Inputs, ...]) -> Step:
        """Deliver inputs to an instance, then expire the timers that are due."""
        key = (now_us, parcels)
        step = state.steps.get(key)
        if step is None:
            instance = self._instances[state.hospital]
            if self._current.pop(state.hospital, None) is not state:  # gone if the last step failed
                instance.restore(state.snapshot)
            expired = instance.play(now_us, parcels)
            step = state.steps[key] = self._record_step(state.hospital, expired)
        return step

    def protocol_in(self, state: State) -> object:
        """Return the custom protocol's object, restored to a state."""
        if state.protocol is None:
            node = cast(ProtocolPlugin, self._system.make(state.hospital))
            node.restore(cast(bytes, state.snapshot.node))
            state.protocol = node.protocol
        return state.protocol

    def parcel(self, events: Iterable[Input]) -> Inputs:
        """Return the one shared `Inputs` object for these events."""
        key = tuple(events)
        inputs = self._parcels.get(key)
        if inputs is None:
            inputs = self._parcels[key] = Inputs(key)
        return inputs

    def carried(self, outgoing: Outgoing) -> Inputs:
        """Return the `Inputs` that a receiver gets for an outgoing statement."""
        support = (Receive(*each) for each in outgoing.supporting)
        return self.parcel((*support, Receive(outgoing.node, outgoing.statement)))

    def _record_step(self, hospital: NodeId, expired: tuple[str, ...]) -> Step:
        self.step_count += 1
        snapshot, sent = self._instances[hospital].capture()
        state = self._states.get(snapshot)
        if state is None:
            state = self._states[snapshot] = State(snapshot)
        self._current[hospital] = state
        return Step(state, sent, expired)
