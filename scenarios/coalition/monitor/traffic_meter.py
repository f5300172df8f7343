"""Counts what each instance puts on the network, by what it is for.

The network counts by sender and receiver; the sums over both are equal.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tclearn.consensus.statements import Proposal, Verdict
from tclearn.crypto.channel import COPY_OVERHEAD
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.hiding.key_exchange import KeyMessage
from tclearn.ledger.hiding.messages import AnswerMessage, SeedMessage

from ...runtime.network import Network, Traffic
from ...runtime.payload import Purpose, SyncRequest
from ..wire.messages import (
    CosignatureMessage,
    Draft,
    DraftRequest,
    HeadMessage,
    MissedAnswer,
    NoticeMessage,
    ReviewRequest,
    StatementMessage,
    UpdateMessage,
)
from ..wire.sum_messages import PartialMessage, SumRequest

Sent = (
    StatementMessage
    | UpdateMessage
    | KeyMessage
    | SeedMessage
    | AnswerMessage
    | SumRequest
    | PartialMessage
    | DraftRequest
    | SyncRequest
    | MissedAnswer
    | HeadMessage
    | CosignatureMessage
    | NoticeMessage
    | ReviewRequest
)
"""Everything that hospitals send each other."""


class TrafficMeter:
    """A network that counts what goes into it."""

    def __init__(
        self,
        network: Network,
        overhear: Callable[[str, tuple[str, ...], Sent], None] | None = None,
        *,
        sealed: bool = False,
    ) -> None:
        """Count nothing yet.

        Args:
            network: What carries the messages.
            overhear: Told of each.
            sealed: Whether they are sealed, which makes them longer.
        """
        self._network = network
        self._receivers: dict[str, Callable[[str, Any], None]] = {}
        self._before: list[Mapping[tuple[str, str], Traffic]] = []
        self._seal_bytes = COPY_OVERHEAD if sealed else 0
        self._overhear = overhear
        self._messages: dict[tuple[str, Purpose], int] = {}
        self._sizes: dict[tuple[str, Purpose], int] = {}

    @property
    def sealed(self) -> bool:
        """Whether messages are sealed."""
        return self._seal_bytes > 0

    def connect(self, instance: str, receive: Callable[[str, Any], None]) -> None:
        """Let an instance send and receive."""
        self._receivers[instance] = receive
        self._network.connect(instance, receive)

    def go_over(self, network: Network) -> None:
        """Send over another network from now on; what was under way is lost."""
        self._before.append(self._network.traffic())
        self._network = network
        for instance, receive in self._receivers.items():
            network.connect(instance, receive)

    def send(
        self, sender: str, receiver: str, message: Any, size_bytes: int, slot: int | None = None
    ) -> None:
        """Put a message on its way."""
        self._count(sender, (receiver,), message)
        self._network.send(sender, receiver, message, size_bytes + self._seal_bytes, slot)

    def broadcast(
        self,
        sender: str,
        receivers: tuple[str, ...],
        message: Any,
        size_bytes: int,
        slot: int | None = None,
    ) -> None:
        """Send a message to each receiver in turn."""
        self._count(sender, receivers, message)
        size_bytes += self._seal_bytes
        self._network.broadcast(sender, receivers, message, size_bytes, slot)

    def traffic(self) -> Mapping[tuple[str, str], Traffic]:
        """What was sent so far, by sender and receiver."""
        found = dict(self._network.traffic())
        for earlier in self._before:
            for pair, sent in earlier.items():
                found[pair] = found.get(pair, Traffic()) + sent
        return dict(sorted(found.items())) if self._before else found

    def worst_loss(self) -> float:
        """The probability that a message is lost for good, of the pair that loses most."""
        return self._network.worst_loss()

    def total(self) -> Traffic:
        """What was sent so far by all."""
        total = self._network.total()
        return sum((each for part in self._before for each in part.values()), start=total)

    def sent(self, instance: str) -> Mapping[Purpose, Traffic]:
        """What an instance sent so far, by what it was for, in the order of the stages.

        Models and proofs travel inside other messages and count as bytes alone.
        """
        return {
            each: Traffic(self._messages.get((instance, each), 0), self._sizes[instance, each])
            for each in Purpose
            if (instance, each) in self._sizes
        }

    def _count(self, sender: str, receivers: tuple[str, ...], message: Sent) -> None:
        if self._overhear is not None:
            self._overhear(sender, receivers, message)
        copies = len(receivers)
        purpose, parts = _parts(message)
        rest = message.size_bytes
        for part, size_bytes in parts:
            rest -= size_bytes
            self._add(self._sizes, (sender, part), size_bytes * copies)
        self._add(self._sizes, (sender, purpose), rest * copies)
        self._add(self._messages, (sender, purpose), copies)
        if self._seal_bytes:
            self._add(self._sizes, (sender, Purpose.SEAL), self._seal_bytes * copies)

    @staticmethod
    def _add(sums: dict[tuple[str, Purpose], int], key: tuple[str, Purpose], more: int) -> None:
        sums[key] = sums.get(key, 0) + more


def _parts(message: Sent) -> tuple[Purpose, tuple[tuple[Purpose, int], ...]]:
    """What a message is for, and how many bytes in it are for something else."""
    match message:
        case StatementMessage():
            return _purpose_of(message), () if message.draft is None else _files_of(message.draft)
        case UpdateMessage():
            proven = len(message.proof) + len(message.payload) + len(message.pledge)
            return Purpose.UPDATE, ((Purpose.PROOF, proven),) if proven else ()
        case SeedMessage() | AnswerMessage() | SumRequest() | PartialMessage():
            return Purpose.OPENING, ()
        case KeyMessage():
            return Purpose.KEYS, ()
        case NoticeMessage():
            return Purpose.PROPOSAL, ()
        case ReviewRequest():
            return Purpose.RECORDS, ()
        case DraftRequest() | SyncRequest() | MissedAnswer():
            return Purpose.CATCH_UP, ()
        case HeadMessage() | CosignatureMessage():
            return Purpose.CHECKPOINT, ()


def _purpose_of(message: StatementMessage) -> Purpose:
    match message.signed.statement:
        case Proposal():
            return Purpose.PROPOSAL
        case Verdict():
            return Purpose.VERDICT
        case _:
            return Purpose.VOTE


def _files_of(draft: Draft) -> tuple[tuple[Purpose, int], ...]:
    """The model and the proofs of a proposal; the files of a notice are part of it."""
    if isinstance(draft.candidate, CollectionCandidate):
        return ((Purpose.PROOF, sum(map(len, draft.files))),)
    if not isinstance(draft.candidate, ModelCandidate):
        return ()
    proven = sum(map(len, draft.files)) - len(draft.file)
    model = (Purpose.MODEL, len(draft.file))
    return (model, (Purpose.PROOF, proven)) if proven else (model,)
