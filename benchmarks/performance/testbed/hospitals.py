"""Rounds of `fedavg` between the project's consensus nodes, over real connections.

Every hospital sends an update to the leader, who then proposes a candidate; verdicts and the
agreement follow. Nothing is trained or signed. All nodes run in one process, so a connection
carries zeros, and a message is handed over once as many of them have arrived as it has bytes.
No code of the simulated clock or network takes part.
"""

import asyncio
import socket
import time
from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from tclearn.config.schema.sections import ProtocolSection
from tclearn.consensus import messages
from tclearn.consensus.leaders import leader_of
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import two_thirds_of
from tclearn.consensus.statements import REASON_SOUND, Statement, kind_of
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.engine.nodes import build_judging_node

UPDATE = "update"


@dataclass(frozen=True, slots=True)
class Workload:
    """What the real rounds take over from a simulated run."""

    hospitals: tuple[NodeId, ...]
    protocol: ProtocolSection
    sizes: Mapping[str, int]
    """The bytes of an `UPDATE`, and of each kind of statement."""
    leader_seeds: Sequence[Digest]
    """For each round, the digest from which SCP chooses who nominates first."""


class _Message(NamedTuple):
    slot: int
    statement: Statement | None
    """None for an update."""
    size_bytes: int


class _Reader(asyncio.Protocol):
    """The receiving end of a connection."""

    def __init__(self, under_way: deque[_Message], receive: Callable[[_Message], None]) -> None:
        self._under_way = under_way
        self._receive = receive
        self._received_bytes = 0

    def data_received(self, data: bytes) -> None:
        self._received_bytes += len(data)
        while self._under_way and self._under_way[0].size_bytes <= self._received_bytes:
            message = self._under_way.popleft()
            self._received_bytes -= message.size_bytes
            self._receive(message)


class _Hospital:
    """The shell of one node. It ignores timers, since no hospital is faulty."""

    def __init__(self, name: NodeId, workload: Workload) -> None:
        trust = dict.fromkeys(workload.hospitals, two_thirds_of(workload.hospitals))
        self._node = build_judging_node(workload.protocol, name, CompiledQuorumSets(trust))
        self._name = name
        self._workload = workload
        self._loop = asyncio.get_running_loop()
        self._slot = self._update_count = 0
        self._early: dict[int, list[tuple[NodeId, _Message]]] = defaultdict(list)
        """The messages of later slots."""
        self.peers: dict[NodeId, tuple[asyncio.Transport, deque[_Message]]] = {}
        """The connection to each peer, and the messages that are under way on it."""
        self.decided_s: list[float] = []
        self.finished = asyncio.Event()

    def open_slot(self) -> None:
        slot = self._slot = self._slot + 1
        self._update_count = 0
        if slot > len(self._workload.leader_seeds):
            self.finished.set()
            return
        leader = leader_of(slot, self._workload.hospitals)
        seed = self._workload.leader_seeds[slot - 1]
        self._step(messages.Begin(slot, leader, _digest("absent", slot), seed))
        if leader != self._name:
            self._send(leader, None)
        for sender, message in self._early.pop(slot, ()):
            self.receive(sender, message)

    def receive(self, sender: NodeId, message: _Message) -> None:
        if message.slot > self._slot:
            self._early[message.slot].append((sender, message))
        elif message.slot < self._slot:
            return
        elif message.statement is not None:
            self._step(messages.Receive(sender, message.statement))
        else:
            self._update_count += 1
            if self._update_count == len(self.peers):
                digests = (_digest(label, self._slot) for label in ("model", "accept", "reject"))
                self._step(messages.Propose(self._slot, *digests))

    def _step(self, event: messages.Input) -> None:
        for output in self._node.step(event):
            match output:
                case messages.Broadcast(statement=statement, to=receivers):
                    for peer in self.peers:
                        if receivers is None or peer in receivers:
                            self._send(peer, statement)
                case messages.AskValidation(slot=slot, candidate=candidate):
                    self._loop.call_soon(self._accept, slot, candidate)
                case messages.Externalize():
                    self.decided_s.append(time.monotonic())
                    self._loop.call_soon(self.open_slot)
                case _:
                    pass

    def _accept(self, slot: int, candidate: Digest) -> None:
        if slot == self._slot:
            self._step(messages.Validated(slot, candidate, True, REASON_SOUND, ()))

    def _send(self, peer: NodeId, statement: Statement | None) -> None:
        size_bytes = self._workload.sizes[UPDATE if statement is None else kind_of(statement)]
        transport, under_way = self.peers[peer]
        under_way.append(_Message(self._slot, statement, size_bytes))
        transport.write(bytes(size_bytes))


async def play_rounds(
    workload: Workload, sockets: Mapping[tuple[NodeId, NodeId], socket.socket]
) -> list[list[float]]:
    """Return when each hospital decided each round; `sockets` has each one's end of each pair."""
    loop = asyncio.get_running_loop()
    hospitals = {name: _Hospital(name, workload) for name in workload.hospitals}
    under_way: dict[tuple[NodeId, NodeId], deque[_Message]] = defaultdict(deque)
    for (name, peer), end in sockets.items():
        hospital = hospitals[name]
        reader = partial(_Reader, under_way[peer, name], partial(hospital.receive, peer))
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        transport, _ = await loop.create_connection(reader, sock=end)
        hospital.peers[peer] = transport, under_way[name, peer]
    try:
        for hospital in hospitals.values():
            hospital.open_slot()
        for hospital in hospitals.values():
            await hospital.finished.wait()
    finally:
        for hospital in hospitals.values():
            for transport, _ in hospital.peers.values():
                transport.abort()
    return [hospital.decided_s for hospital in hospitals.values()]


def _digest(label: str, slot: int) -> Digest:
    return sha256(f"{label} {slot}".encode())
