"""State sync: a host detects that it lags, asks its peers, and answers their requests."""

from collections import Counter
from dataclasses import replace
from typing import Final

from tclearn.crypto.keys.identity import NodeId

from ..scenario.faults import hospital_of
from .broadcaster import Broadcaster
from .context import RunContext
from .payload import Message, Payload, SyncRequest
from .processor import Processor
from .timers import Timers

WAITING_MAX: Final = 10_000
"""Messages of one sender that wait at most."""


class Inbox:
    """Messages of later slots, kept unverified until the members of their slot are known.

    Each sender has its own limit, so that none can crowd out another.
    """

    __slots__ = ("_counts", "_waiting", "latest")

    def __init__(self) -> None:
        self.latest = 0
        """The latest slot that anybody spoke of: others may have decided all before it."""
        self._waiting: dict[int, list[tuple[str, Message]]] = {}
        self._counts: Counter[str] = Counter()

    def keep(self, slot: int, sender: str, message: Message) -> bool:
        """Keep a message of a later slot; False if there is no room."""
        self.latest = max(self.latest, slot)
        if self._counts[sender] >= WAITING_MAX:
            return False
        self._waiting.setdefault(slot, []).append((sender, message))
        self._counts[sender] += 1
        return True

    def take(self, slot: int) -> list[tuple[str, Message]]:
        """The messages of a slot that opens, in the order of their coming; what is older goes."""
        if not self._waiting:
            return []
        taken = self._waiting.pop(slot, [])
        for older in [each for each in self._waiting if each < slot]:
            del self._waiting[older]
        self._counts = Counter(sender for kept in self._waiting.values() for sender, _ in kept)
        return taken

    def clear(self) -> None:
        """Forget everything: a crash."""
        self._waiting.clear()
        self._counts.clear()
        self.latest = 0


BEHIND: Final = "host/behind"
"""The timer that ends a host's patience."""
REPEAT: Final = "host/repeat"
"""The timer that has a host say again what it last said."""


class Synchroniser:
    """Asks for what its host missed, and shows others what they missed."""

    def __init__(
        self,
        node: NodeId,
        payload: Payload,
        inbox: Inbox,
        timers: Timers,
        processor: Processor,
        broadcaster: Broadcaster,
        context: RunContext,
    ) -> None:
        self.unanswered = False
        """Whether nobody has answered yet since a crash."""
        self._node = node
        self._payload = payload
        self._inbox = inbox
        self._timers = timers
        self._processor = processor
        self._broadcaster = broadcaster
        self._patience_us = self._pause_us = context.patience_us
        self._loses_messages = context.loses_messages
        self._asked = 0

    def forget(self) -> None:
        """Begin to ask with the first peer again."""
        self._asked = 0

    def watch(self, slot: int) -> None:
        """Ask, unless the slot is over before patience ends."""
        if not self._timers.runs(BEHIND):
            self._timers.set(BEHIND, slot, self._patience_us)

    def look(self, slot: int, *, decided: bool) -> None:
        """Ask, if others are further or nobody has answered, until the slot is over."""
        if self._inbox.latest > slot or self.unanswered or decided:
            self.ask(slot)
            self.watch(slot)

    def repeat_from_now(self, slot: int) -> None:
        """Say again what is said in a slot that opens, until it is decided."""
        self._pause_us = self._patience_us
        self._timers.set(REPEAT, slot, self._pause_us)

    def repeat(self, slot: int) -> None:
        """Say again what was said last in the open slot, or ask; ever later if nothing is lost."""
        said = self._payload.said()
        for statement in said:
            self._broadcaster.repeat(statement)
        if not said:
            self.ask(slot)
        self._pause_us *= 1 if self._loses_messages else 2
        self._timers.set(REPEAT, slot, self._pause_us)

    def ask(self, slot: int) -> None:
        """Ask everybody for the open slot, and one of them, each in turn, for what was decided."""
        peers = self._broadcaster.peers
        chosen = self._asked % max(len(peers), 1)
        for some in (peers[:chosen], peers[chosen : chosen + 1], peers[chosen + 1 :]):
            if some:
                everything = some[0] == peers[chosen]
                self._broadcaster.post(some, SyncRequest(self._node, slot, everything))
        self._asked += 1

    def take(self, sender: str, message: Message, own_slot: int, *, is_open: bool) -> bool:
        """Take in a question, or what was said of another slot than that of this host.

        Returns:
            Whether there was room for it.
        """
        if isinstance(message, SyncRequest):
            self.serve(sender, message, own_slot)
            self.compare(own_slot, message.open_slot, is_open=is_open)
        elif message.slot is not None and message.slot < own_slot:
            if message.waiting:
                self.show(sender, message.slot, own_slot)
        elif message.slot is not None and is_open:
            kept = self._inbox.keep(message.slot, sender, message)
            self.watch(own_slot)
            return kept
        return True

    def compare(self, own_slot: int, heard: int, *, is_open: bool) -> bool:
        """Watch if others are further, now that somebody spoke of a slot; whether they are."""
        self._inbox.latest = max(self._inbox.latest, heard)
        if not is_open or self._inbox.latest <= own_slot:
            return False
        self.watch(own_slot)
        return True

    def show(self, sender: str, slot: int, own_slot: int) -> None:
        """Show how a slot was decided to a sender that still waits for it."""
        if sender:  # else it came inside the answer of somebody else
            request = SyncRequest(NodeId(hospital_of(sender)), slot, everything=True)
            self.serve(sender, request, own_slot)

    def serve(self, asker: str, request: SyncRequest, own_slot: int) -> None:
        """Answer a request, unless this host says nothing in the slot that it is in."""
        if request.node != hospital_of(asker):  # who asks is known by the way that it came
            request = replace(request, node=NodeId(hospital_of(asker)))
        cost, answer = self._payload.serve(request)
        if answer is not None and not self._broadcaster.mute(own_slot):
            self._processor.after(cost, self._broadcaster.post, (asker,), answer)
