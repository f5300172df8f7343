"""A faster network for studies, without a channel for each pair.

`runtime.network.network` gives each direction of each pair its own stream and state. A replication
sends only a few hundred messages, so opening channels would dominate its time. Here a sender has
one stream for all receivers. This supports complete graphs with one latency, partitions, and loss
without retransmission; everything else uses the plain network.

With constant latencies the two give the same runs, event by event; with others, runs of the same
distribution (`tests/system/test_runtime_uniform_network.py`).
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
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

_Places = tuple[tuple[int, ...], tuple[int, ...]]
"""In which group of each partition two instances stand; -1 for none."""

_Cuts = tuple[tuple[Cut, ...], tuple[Cut, ...]]
"""When messages between two instances are held, and when they are lost."""
_UNCUT: tuple[_Cuts, ...] = (((), ()),)
"""Nothing ever stands between a sender and some receivers."""

_BLOCK = 64
"""Delays that are drawn at once, at least."""

_HELD, _DROPPED, _LOST = range(3)
"""What can become of a message besides that it arrives in time."""


def serves(section: NetworkSection, disturbances: Disturbances) -> bool:
    """Whether a network and what goes wrong in it can be simulated here."""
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
    """The chance of a sender's delays, in the order of what it sends."""
    return stream(seed, "swift", sender)


def block_of(count: int) -> int:
    """How many delays are drawn at once by a sender that has so many receivers."""
    return max(count, _BLOCK)


def whole_us(drawn: npt.NDArray[np.float64]) -> npt.NDArray[np.int64]:
    """Delays as they count: whole microseconds, each at least one."""
    return np.maximum(np.rint(drawn), 1.0).astype(np.int64)


class UniformNetwork:
    """Carries messages between connected instances in simulated time."""

    def __init__(
        self, clock: Clock, section: NetworkSection, partitions: Sequence[Partition], seed: int
    ) -> None:
        """Connect nobody yet.

        Args:
            clock: Simulated time.
            section: What the network does to messages, as far as `serves` says.
            partitions: Who is cut off from whom, and when.
            seed: What all chance is derived from.
        """
        self._clock = clock
        self._latency = sampled(section.latency)
        self._loss = section.loss_ppm / PPM
        self._partitions = tuple(partitions)
        self._seed = seed
        self._targets: dict[str, Target] = {}
        self._lanes: dict[str, _Lane] = {}
        self._cuts: dict[_Places, _Cuts] = {}
        self._places: dict[str, tuple[int, ...]] = {}

    def connect(self, instance: str, receive: Target) -> None:
        """Let an instance (a hospital, or its twin) send and receive."""
        if instance in self._targets:
            raise SimulationError(f"expected an instance that is not connected: '{instance}'")
        self._targets[instance] = receive
        self._places[instance] = tuple(
            next((number for number, group in enumerate(each.groups) if instance in group), -1)
            for each in self._partitions
        )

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
        if self._loss or group.cuts != _UNCUT:
            self._send_one_by_one(lane, sender, message)
        else:
            self._clock.post(sender, message, group.targets, lane.delays(len(receivers)))

    def traffic(self) -> Mapping[tuple[str, str], Traffic]:
        """Return what was sent so far for each (sender, receiver) that sent, in their order."""
        return {
            (sender, receiver): traffic
            for sender, lane in sorted(self._lanes.items())
            for receiver, traffic in sorted(lane.traffic().items())
        }

    def worst_loss(self) -> float:
        """Return the probability that a message is lost for good: the same for every pair."""
        return self._loss

    def total(self) -> Traffic:
        """Return what was sent so far by all."""
        lanes = self._lanes.values()
        groups = [group for lane in lanes for group in lane.groups.values()]
        sent = Traffic(
            sum(group.message_count * len(group.receivers) for group in groups),
            sum(group.size_bytes * len(group.receivers) for group in groups),
        )
        return sum((_fate(each) for lane in lanes for each in lane.fates.values()), start=sent)

    def _aim(self, lane: "_Lane", sender: str, receivers: tuple[str, ...]) -> "_Group":
        """Take receivers who were not sent anything together yet."""
        targets = tuple([self._targets[each] for each in receivers])
        if not self._partitions:
            found = lane.groups[receivers] = _Group(receivers, targets, kinds=(0,) * len(receivers))
            return found
        here, places = self._places[sender], self._places
        cuts: dict[_Cuts, int] = {}
        kinds = tuple(
            cuts.setdefault(self._cuts_of(sender, each, here, places[each]), len(cuts))
            for each in receivers
        )
        found = lane.groups[receivers] = _Group(receivers, targets, tuple(cuts), kinds)
        return found

    def _send_one_by_one(self, lane: "_Lane", sender: str, message: Any) -> None:
        now_us, group = int(self._clock.now), lane.group
        receivers = group.receivers
        targets: list[Target] = []
        delays: list[int] = []
        chances = lane.chances(len(receivers)) if self._loss else ()
        taken = lane.delays(len(receivers))
        releases = [_departure_us(each, now_us) for each in group.cuts]
        for index, receiver in enumerate(receivers):
            release = releases[group.kinds[index]]
            if release is None:
                lane.fates[receiver][_DROPPED] += 1
                continue
            if self._loss and chances[index] < self._loss:
                lane.fates[receiver][_LOST] += 1
                continue
            if release > now_us:
                lane.fates[receiver][_HELD] += 1
            targets.append(group.targets[index])
            delays.append(release - now_us + taken[index])
        self._clock.post(sender, message, targets, delays)

    def _cuts_of(
        self, sender: str, receiver: str, here: tuple[int, ...], there: tuple[int, ...]
    ) -> _Cuts:
        """When messages are held and when they are lost: alike for all of the same groups."""
        found = self._cuts.get((here, there))
        if found is None:
            holding = [each for each in self._partitions if not each.drop]
            dropping = [each for each in self._partitions if each.drop]
            found = self._cuts[here, there] = (
                cuts_between(holding, sender, receiver),
                cuts_between(dropping, sender, receiver),
            )
        return found


@dataclass(slots=True, eq=False)
class _Group:
    """Receivers who are sent the same."""

    receivers: tuple[str, ...] = ()
    """Who they are."""
    targets: tuple[Target, ...] = ()
    """What is called on an arrival at each of them."""
    cuts: tuple[_Cuts, ...] = _UNCUT
    """What stands between the sender and some of them."""
    kinds: tuple[int, ...] = ()
    """Which of these is between the sender and each of them."""
    message_count: int = 0
    """What was sent to each of them."""
    size_bytes: int = 0
    """Its bytes."""


class _Lane:
    """One sender: its receivers and its chance."""

    __slots__ = (
        "_delays",
        "_generator",
        "_latency",
        "_losses",
        "_name",
        "_next",
        "fates",
        "group",
        "groups",
    )

    def __init__(self, latency: LinkLatency, seed: int, sender: str) -> None:
        self.group = _Group()
        """Those who were sent something last."""
        self.groups: dict[tuple[str, ...], _Group] = {}
        """All who were sent something at once."""
        self.fates: dict[str, list[int]] = defaultdict(lambda: [0, 0, 0])
        """How many messages were held, dropped and lost, by receiver."""
        self._latency = latency
        self._generator = lane_stream(seed, sender)
        self._losses: np.random.Generator | None = None
        self._name = (seed, sender)
        self._delays: list[int] = []
        self._next = 0

    def traffic(self) -> dict[str, Traffic]:
        """What was sent so far, by receiver."""
        found = {receiver: _fate(each) for receiver, each in self.fates.items()}
        for group in self.groups.values():
            each = Traffic(group.message_count, group.size_bytes)
            for receiver in group.receivers:
                found[receiver] = found.get(receiver, Traffic()) + each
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
        """Numbers from 0 to below 1, each equally likely."""
        if self._losses is None:
            seed, sender = self._name
            self._losses = stream(seed, "swift/loss", sender)
        found: list[float] = self._losses.random(count).tolist()
        return found


def _departure_us(cuts: _Cuts, now_us: int) -> int | None:
    """When a message sent now sets out; None if it is lost."""
    holds, drops = cuts
    release = release_us(holds, now_us) if holds else now_us
    lost = release is None or (drops and release_us(drops, release) != release)
    return None if lost else release


def _fate(counts: Sequence[int]) -> Traffic:
    held, dropped, lost = counts
    return Traffic(held_count=held, dropped_count=dropped, lost_count=lost)
