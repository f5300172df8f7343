"""Partitions by time, and firewalls and adversarial delays by round."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TypeAlias

from tclearn.config.faults import Crash, Delay, Fault, Firewall, Partition, hospital_of

Cut: TypeAlias = tuple[int, int | None]
"""The start and end of a separation, in microseconds; None for no end."""


@dataclass(frozen=True, slots=True)
class Disturbances:
    """The faults of a scenario that the network carries out."""

    partitions: tuple[Partition, ...] = ()

    firewalls: tuple[Firewall, ...] = ()
    """Rules that stop the messages of some rounds."""

    delays: tuple[Delay, ...] = ()
    """Rules that delay the messages of some rounds."""

    crashes: tuple[Crash, ...] = ()
    """Crashes, which empty a hospital's uplink and may stop it from relaying."""


def collect_disturbances(faults: Sequence[Fault]) -> Disturbances:
    """Return the faults that the network carries out."""
    return Disturbances(
        tuple(fault for fault in faults if isinstance(fault, Partition)),
        tuple(fault for fault in faults if isinstance(fault, Firewall)),
        tuple(fault for fault in faults if isinstance(fault, Delay)),
        tuple(fault for fault in faults if isinstance(fault, Crash)),
    )


@dataclass(frozen=True, slots=True)
class Rounds:
    """A range of rounds."""

    first: int
    """The first of them."""

    last: int | None
    """The last of them, or None if they go on to the end of the run."""

    def cover(self, slot: int | None) -> bool:
        """Whether a message of a slot belongs to these rounds.

        A message of no slot, such as a checkpoint, belongs to them if they are the whole run.
        """
        if slot is None:
            return self.first == 1 and self.last is None
        return self.first <= slot and (self.last is None or slot <= self.last)


@dataclass(frozen=True, slots=True)
class RoundFirewall:
    """Rounds whose messages do not get through."""

    rounds: Rounds

    drop: bool
    """Whether the messages are dropped, or held until a later round."""


def cuts_between(partitions: Sequence[Partition], first: str, second: str) -> tuple[Cut, ...]:
    """Return when two instances are separated: in order, neither overlapping nor touching."""
    return _merge(
        (partition.start_us, partition.heal_us)
        for partition in partitions
        if _separates(partition, first, second)
    )


def _separates(partition: Partition, first: str, second: str) -> bool:
    sides = [
        number
        for number, group in enumerate(partition.groups)
        for instance in (first, second)
        if instance in group
    ]
    return len(sides) == 2 and sides[0] != sides[1]


def _merge(cuts: Iterable[Cut]) -> tuple[Cut, ...]:
    merged: list[Cut] = []
    for start, heal in sorted(cuts, key=lambda cut: cut[0]):
        if merged and (merged[-1][1] is None or start <= merged[-1][1]):
            before, until = merged.pop()
            start = before
            heal = None if until is None or heal is None else max(until, heal)
        merged.append((start, heal))
    return tuple(merged)


def release_us(cuts: Sequence[Cut], now_us: int) -> int | None:
    """Return when a message sent now leaves: now, when the partition heals, or None for never."""
    for start, heal in cuts:
        if start <= now_us and (heal is None or now_us < heal):
            return heal
    return now_us


def firewalls_between(
    firewalls: Sequence[Firewall], sender: str, receiver: str
) -> tuple[RoundFirewall, ...]:
    """Return the rounds in which an instance cannot send to another."""
    return tuple(
        # A firewall without an end never releases a message, so it drops them.
        RoundFirewall(
            Rounds(wall.from_round, wall.until_round), wall.drop or wall.until_round is None
        )
        for wall in firewalls
        if sender in wall.senders and receiver in wall.receivers
    )


def collect_extra_delays(delays: Sequence[Delay], sender: str) -> tuple[tuple[Rounds, int], ...]:
    """Return the rounds in which an instance's messages are delayed, with the microseconds."""
    return tuple(
        (Rounds(delay.from_round, delay.until_round), delay.extra_us)
        for delay in delays
        if delay.hospital == hospital_of(sender)
    )
