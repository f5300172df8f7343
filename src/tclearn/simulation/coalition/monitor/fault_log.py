"""Notes which faults of a scenario have acted.

A fault acts when it is carried out, whether or not it does harm. Each kind needs an occasion: a
poisoner needs a turn to train, and a partition a message to stop.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum, unique
from typing import Final

from tclearn.config.faults import (
    Crash,
    Delay,
    Fault,
    Firewall,
    Frame,
    Partition,
    Twin,
    hospital_of,
    twin_of,
)

from ...engine.network.partitions import Rounds, cuts_between, release_us
from ..accounts import FaultAccount, ReceivedUpdates


@unique
class Occasion(Enum):
    """An event in which a fault acts. The value says that it never came."""

    POISONED_UPDATE = "no poisoned update reached a leader in time"
    UPDATE = "no update was sent in the rounds of the fault"
    UPDATE_WITHOUT_CONSENT = "no update was trained on withdrawn records"
    VERDICT = "no verdict on a candidate was sent"
    COLLUSION = "no colluder proposed a candidate, or answered in a dispute"
    AGGREGATION = "no turn came to aggregate the updates of others"
    LIE = "no message was changed"
    MUTED_MESSAGE = "there was no message to withhold"
    MESSAGE = "no message was affected"
    CRASH = "the run ended before the crash"


OCCASIONS: Final[Mapping[str, Occasion]] = {
    "poison": Occasion.POISONED_UPDATE,
    "long-randomness": Occasion.UPDATE,
    "ignore-consent": Occasion.UPDATE_WITHOUT_CONSENT,
    "bias": Occasion.VERDICT,
    "collude": Occasion.COLLUSION,
    "frame": Occasion.AGGREGATION,
    "hide": Occasion.AGGREGATION,
    "equivocate": Occasion.LIE,
    "slices": Occasion.LIE,
    "mutate": Occasion.LIE,
    "miscount": Occasion.LIE,
    "sabotage": Occasion.LIE,
    "own": Occasion.LIE,
    "silence": Occasion.MUTED_MESSAGE,
    "twin": Occasion.MESSAGE,
    "split": Occasion.MESSAGE,
    "partition": Occasion.MESSAGE,
    "firewall": Occasion.MESSAGE,
    "delay": Occasion.MESSAGE,
    "crash": Occasion.CRASH,
}
"""The occasion of each kind of fault."""


class FaultLog:
    """Watches each fault until it has acted once."""

    def __init__(self, faults: Sequence[Fault], round_of: Callable[[int], int]) -> None:
        """Take the faults as the scenario declares them, and the round of each slot."""
        self._faults = faults
        self._round_of = round_of
        self._idle: dict[Occasion, dict[int, Fault]] = {each: {} for each in Occasion}
        for index, fault in enumerate(faults):
            self._idle[OCCASIONS[fault.kind]][index] = fault

    def note(self, occasion: Occasion, instance: str, slot: int) -> None:
        """Note that an instance had an occasion in a slot."""
        self._mark(occasion, lambda fault: self._applies(fault, instance, slot))

    def aggregated(self, leader: str, slot: int, received: ReceivedUpdates) -> None:
        """Note that a leader has built on some updates."""
        others = received.valid - {hospital_of(leader)}

        def acts(fault: Fault) -> bool:
            has_target = fault.victim in others if isinstance(fault, Frame) else bool(others)
            return has_target and self._applies(fault, leader, slot)

        self._mark(Occasion.AGGREGATION, acts)

    def acted(self, fault: Fault) -> None:
        """Note the act of a fault that reports itself."""
        self._mark(OCCASIONS[fault.kind], lambda each: each == fault)

    def sent(self, sender: str, receivers: Sequence[str], slot: int | None, time_us: int) -> None:
        """Note a message that is handed to the network."""
        if not self._idle[Occasion.MESSAGE]:
            return
        number = None if slot is None else self._round_of(slot)
        self._mark(
            Occasion.MESSAGE,
            lambda fault: any(_affects(fault, sender, to, number, time_us) for to in receivers),
        )

    def worked_until(self, instance: str, time_us: int) -> None:
        """Note when an instance recorded the end block or, if it did not, when the run stopped."""

        def has_crashed(fault: Fault) -> bool:
            is_own = hospital_of(instance) in fault.subjects
            return is_own and isinstance(fault, Crash) and fault.at_us <= time_us

        self._mark(Occasion.CRASH, has_crashed)

    def accounts(self) -> tuple[FaultAccount, ...]:
        """The account of each fault so far."""
        idle = {index for faults in self._idle.values() for index in faults}
        return tuple(
            FaultAccount(kind=fault.kind, hospitals=fault.subjects, acted=index not in idle)
            for index, fault in enumerate(self._faults)
        )

    def restore(self, acted: Iterable[bool]) -> None:
        """Take over, for each fault, whether it had acted before a barrier."""
        for fault, has_acted in zip(self._faults, acted, strict=True):
            if has_acted:
                self.acted(fault)

    def _applies(self, fault: Fault, instance: str, slot: int) -> bool:
        return hospital_of(instance) in fault.subjects and fault.active(self._round_of(slot))

    def _mark(self, occasion: Occasion, acts: Callable[[Fault], bool]) -> None:
        if idle := self._idle[occasion]:
            self._idle[occasion] = {index: each for index, each in idle.items() if not acts(each)}


def _affects(fault: Fault, sender: str, receiver: str, number: int | None, time_us: int) -> bool:
    """Whether a fault causes, delays or stops a message of the round `number`."""
    match fault:
        case Twin():
            return sender == twin_of(fault.hospital)
        case Partition(from_round=None):
            return release_us(cuts_between([fault], sender, receiver), time_us) != time_us
        case Partition():
            is_on_link = bool(cuts_between([fault], sender, receiver))
        case Firewall():
            is_on_link = sender in fault.senders and receiver in fault.receivers
        case Delay():
            is_on_link = hospital_of(sender) == fault.hospital
        case _:
            return True  # a split divides the network from the first message on
    return is_on_link and Rounds(fault.from_round or 1, fault.until_round).cover(number)
