"""A faster network for studies, without a channel for each pair.

`runtime.network.network` gives each direction of each pair its own stream and state. A replication
sends only a few hundred messages, so opening channels would dominate its time. Here a sender has
one stream for all receivers. This supports complete graphs with one latency, partitions, and loss
without retransmission; everything else uses the plain network.

With constant latencies the two give the same runs, event by event; with others, runs of the same
distribution (`tests/system/test_runtime_uniform_network.py`).
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import numpy.typing as npt

from ...errors import SimulationError
from ...scenario.faults import Partition
from ...scenario.network import NetworkSection
from ...scenario.streams import stream
from ...scenario.units import PPM
from ..clock import Clock, Target
from .channel import Traffic
from .cuts import Cut, Disturbances, cuts_between, release_us
from .delays import LinkLatency, draw, sampled

_Cuts = tuple[tuple[Cut, ...], tuple[Cut, ...]]
"""When messages between two instances are held, and when they are dropped."""

_BLOCK = 64
"""The least number of delays drawn at once."""


def serves(section: NetworkSection, disturbances: Disturbances) -> bool:
    """Whether `UniformNetwork` can simulate a network and its faults."""
    plain = (
        section.graph == "complete"
        and section.regions is None
        and section.bandwidth_bits_per_s is None
        and section.gst_us is None
        and section.before_gst is None
        and section.order == "free"
        and not section.duplication_ppm
        and not section.reordering_ppm
        and not (section.loss_ppm and section.retransmit_us is not None)
    )
    return plain and not (disturbances.firewalls or disturbances.delays)


def lane_stream(seed: int, sender: str) -> np.random.Generator:
    """The random stream of a sender's delays, in the order of its messages."""
    return stream(seed, "swift", sender)


def block_of(count: int) -> int:
    """The number of delays that a sender with this many receivers draws at once."""
    return max(count, _BLOCK)


def whole_us(drawn: npt.NDArray[np.float64]) -> npt.NDArray[np.int64]:
    """Round delays to whole microseconds, each at least one."""
    return np.maximum(np.rint(drawn), 1.0).astype(np.int64)


class UniformNetwork:
    """Carries messages between connected instances in simulated time."""

    def __init__(
        self, clock: Clock, section: NetworkSection, partitions: Sequence[Partition], seed: int
    ) -> None:
        """Start without instances; `serves` must hold for the section."""
        self._clock = clock
        self._latency = sampled(section.latency)
        self._loss = section.loss_ppm / PPM
        self._partitions = tuple(partitions)
        self._seed = seed
        self._targets: dict[str, Target] = {}
        self._lanes: dict[str, _Lane] = {}
        self._side_of: dict[str, str] = {}
        self._sides: dict[tuple[int, ...], str] = {}
        self._cuts: dict[tuple[str, str], _Cuts] = {}

    def connect(self, instance: str, receive: Target) -> None:
        """Let an instance (a hospital, or its twin) send and receive."""
        if instance in self._targets:
            raise SimulationError(f"expected an instance that is not connected: '{instance}'")
        self._targets[instance] = receive
        groups = tuple(
            next((number for number, group in enumerate(each.groups) if instance in group), -1)
            for each in self._partitions
        )
        # A side has the instances that no partition tells apart, and is named after the first.
        self._side_of[instance] = self._sides.setdefault(groups, instance)

    def send(
        self, sender: str, receiver: str, message: Any, size_bytes: int, slot: int | None = None
    ) -> None:
        """Put a message on its way; its receiver is called when it arrives."""
        self.broadcast(sender, (receiver,), message, size_bytes, slot)

    def broadcast(
        self,
        sender: str,
        receivers: tuple[str, ...],
        message: Any,
        size_bytes: int,
        slot: int | None = None,
    ) -> None:
        """Send a message to each receiver in turn."""
        lane = self._lanes.get(sender)
        if lane is None:
            lane = self._lanes[sender] = _Lane(self._latency, self._seed, sender)
        group = lane.group
        if group.receivers is not receivers:
            group = lane.group = lane.groups.get(receivers) or self._aim(lane, sender, receivers)
        group.message_count += 1
        group.size_bytes += size_bytes
        delays = lane.delays(len(receivers))
        if self._loss or group.cuts:
            self._clock.post(sender, message, self._disturbed(lane, delays))
        else:
            self._clock.post(sender, message, zip(group.targets, delays, strict=True))

    def traffic(self) -> Mapping[tuple[str, str], Traffic]:
        """Return the traffic so far, sorted by sender and receiver."""
        return {
            (sender, receiver): traffic
            for sender, lane in sorted(self._lanes.items())
            for receiver, traffic in sorted(lane.traffic().items())
        }

    def worst_loss(self) -> float:
        """Return the probability that a message is never delivered: the same for every pair."""
        return self._loss

    def total(self) -> Traffic:
        """Return the traffic so far of all instances."""
        lanes = self._lanes.values()
        groups = [group for lane in lanes for group in lane.groups.values()]
        return Traffic(
            sum(group.message_count * len(group.receivers) for group in groups),
            sum(group.size_bytes * len(group.receivers) for group in groups),
            held_count=sum(group.total(group.held) for group in groups if group.held)
            - sum(lane.held_and_lost.total() for lane in lanes),
            dropped_count=sum(group.total(group.dropped) for group in groups if group.dropped),
            lost_count=sum(lane.lost.total() for lane in lanes),
        )

    def _aim(self, lane: "_Lane", sender: str, receivers: tuple[str, ...]) -> "_Group":
        """Make the group of receivers that the sender addresses together for the first time."""
        sides = tuple(map(self._side_of.__getitem__, receivers))
        here = self._side_of[sender]
        cuts = {side: self._cuts_between(here, side) for side in sides if side != here}
        targets = tuple(map(self._targets.__getitem__, receivers))
        group = lane.groups[receivers] = _Group(receivers, targets, sides, cuts)
        return group

    def _cuts_between(self, here: str, there: str) -> _Cuts:
        found = self._cuts.get((here, there))
        if found is None:
            holding = [each for each in self._partitions if not each.drop]
            dropping = [each for each in self._partitions if each.drop]
            found = cuts_between(holding, here, there), cuts_between(dropping, here, there)
            self._cuts[here, there] = found
        return found

    def _disturbed(self, lane: "_Lane", delays: list[int]) -> list[tuple[Target, int]]:
        """The receivers that a message reaches despite partitions and loss, with its delays."""
        group, now_us = lane.group, self._clock.now_us
        waits = {side: _wait_us(cuts, now_us) for side, cuts in group.cuts.items()}
        for side, wait_us in waits.items():
            if wait_us != 0:
                counts = group.dropped if wait_us is None else group.held
                counts[side] = counts.get(side, 0) + 1
        waits_us = [waits.get(side, 0) for side in group.sides]
        for index, chance in enumerate(lane.chances(len(delays)) if self._loss else ()):
            if chance < self._loss and waits_us[index] is not None:
                lane.lost[group.receivers[index]] += 1
                lane.held_and_lost[group.receivers[index]] += bool(waits_us[index])
                waits_us[index] = None
        return [
            (target, wait_us + delay_us)
            for target, wait_us, delay_us in zip(group.targets, waits_us, delays, strict=True)
            if wait_us is not None
        ]


@dataclass(slots=True, eq=False)
class _Group:
    """The receivers of a broadcast, with counts of the messages sent to all of them."""

    receivers: tuple[str, ...] = ()
    targets: tuple[Target, ...] = ()
    """The function that takes in a message at each receiver."""
    sides: tuple[str, ...] = ()
    """The side of each receiver."""
    cuts: Mapping[str, _Cuts] = field(default_factory=dict)
    """The partitions between the sender and each other side."""
    message_count: int = 0
    size_bytes: int = 0
    held: dict[str, int] = field(default_factory=dict)
    """Messages that waited for a partition to heal, by side."""
    dropped: dict[str, int] = field(default_factory=dict)
    """Messages that a partition dropped, by side."""

    def total(self, by_side: Mapping[str, int]) -> int:
        """Turn counts of messages by side into the number of their copies."""
        return sum(count * self.sides.count(side) for side, count in by_side.items())


class _Lane:
    """One sender: its groups of receivers, and its random streams."""

    def __init__(self, latency: LinkLatency, seed: int, sender: str) -> None:
        self.group = _Group()
        """The group of the last message."""
        self.groups: dict[tuple[str, ...], _Group] = {}
        self.lost: Counter[str] = Counter()
        """Messages lost at random, by receiver."""
        self.held_and_lost: Counter[str] = Counter()
        """Those of them that a group has counted as held."""
        self._latency = latency
        self._generator = lane_stream(seed, sender)
        self._losses: np.random.Generator | None = None
        self._name = (seed, sender)
        self._delays: list[int] = []
        self._next = 0

    def traffic(self) -> dict[str, Traffic]:
        """The traffic so far, by receiver."""
        found = {
            receiver: Traffic(lost_count=count, held_count=-self.held_and_lost[receiver])
            for receiver, count in self.lost.items()
        }
        for group in self.groups.values():
            for receiver, side in zip(group.receivers, group.sides, strict=True):
                held, dropped = group.held.get(side, 0), group.dropped.get(side, 0)
                sent = Traffic(group.message_count, group.size_bytes, held, dropped)
                found[receiver] = found.get(receiver, Traffic()) + sent
        return found

    def delays(self, count: int) -> list[int]:
        """The next delays: whole microseconds, each at least one."""
        start, end = self._next, self._next + count
        if end > len(self._delays):
            drawn = draw(self._latency, self._generator, block_of(count))
            self._delays = self._delays[start:] + whole_us(drawn).tolist()
            start, end = 0, count
        self._next = end
        return self._delays[start:end]

    def chances(self, count: int) -> list[float]:
        """Uniform random numbers in [0, 1)."""
        if self._losses is None:
            seed, sender = self._name
            self._losses = stream(seed, "swift/loss", sender)
        found: list[float] = self._losses.random(count).tolist()
        return found


def _wait_us(cuts: _Cuts, now_us: int) -> int | None:
    """The wait of a message that is sent now; None if it is dropped."""
    holds, drops = cuts
    release = release_us(holds, now_us)
    if release is None or (drops and release_us(drops, release) != release):
        return None
    return release - now_us
