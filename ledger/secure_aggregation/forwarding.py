"""Keeps the verified seeds, shares and answers of an unmasking, to forward them to peers.

An author could otherwise be silent to only some hospitals, or make honest ones look silent. Each
seed, share and vector has one valid value, and two answers of an author prove that it lies. The
collection therefore limits what is kept, whatever a peer sends.

Source: docs/spec/secure-aggregation.md, progress.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import TypeAlias

from tclearn.crypto.keys.identity import NodeId

from ..format.collection import Answer
from .messages import AnswerMessage, SeedMessage
from .unmasking import CollectionUnmasking

Revelation: TypeAlias = SeedMessage | AnswerMessage
"""A message that reveals seeds, shares, vectors or an answer while a sum is unmasked."""


class Forwarding:
    """The verified values that a hospital has received to unmask one sum, each kept once."""

    def __init__(self, unmasking: CollectionUnmasking) -> None:
        self._unmasking = unmasking
        self._values: dict[SeedMessage, int] = {}
        """Each value as a message of its own, with the last slot in which it was sent, or 0."""
        self._answers: dict[Answer, AnswerMessage] = {}
        """Each answer, in a message of the last slot in which it was sent, or of slot 0."""

    def is_new(self, message: Revelation) -> bool:
        """Whether a message has a seed, share, vector or answer that is still needed."""
        if isinstance(message, SeedMessage):
            return any(value not in self._values for value in _split(message))
        has_equivocated = message.author in self._unmasking.dispute.equivocators
        return message.answer not in self._answers and not has_equivocated

    def take(self, message: Revelation, *, sent_in: int = 0) -> None:
        """Pass a message to the unmasking, and keep the accepted values for forwarding.

        Args:
            message: If it is an answer, its signature has been checked.
            sent_in: The open slot, if this hospital sends the message to all in any case.

        Raises:
            MaskingError: A value is false or not due; those before it are kept.
            ProofError: The proof that a revealed vector belongs to is malformed.
            Violation: An answer or a vector does not belong to this collection.
        """
        if isinstance(message, AnswerMessage):
            self._unmasking.dispute.hear(message)
            self._answers[message.answer] = replace(message, slot=sent_in)
            return
        # One by one, so that a false value cannot keep a true one from being passed on.
        for value in _split(message):
            if value not in self._values:
                self._unmasking.take(value)
            self._values[value] = max(sent_in, self._values.get(value, 0))

    def take_unsent(self, slot: int) -> list[Revelation]:
        """Return messages with the values not yet sent in this slot, and mark those as sent."""
        # Vectors are large. Others need them only to learn which seeds they must reveal.
        with_vectors = bool(self._unmasking.dispute.due)
        unsent = (value for value, sent_in in self._values.items() if sent_in < slot)
        values = [value for value in unsent if with_vectors or value.vectors is None]
        answers = [replace(kept, slot=slot) for kept in self._answers.values() if kept.slot < slot]
        self._values.update(dict.fromkeys(values, slot))
        self._answers.update((message.answer, message) for message in answers)
        return [*answers, *_merge(values, slot)]


def _split(message: SeedMessage) -> Iterator[SeedMessage]:
    """Yield one message for each value, with slot 0 so that repeated values compare equal.

    Pair seeds and shares come last. They may be refused as not due, which drops all later values.
    """
    author = message.author
    if message.own_seed:
        yield SeedMessage(0, author, own_seed=message.own_seed)
    if message.vectors is not None:
        yield SeedMessage(0, author, vectors=message.vectors)
    for pair in message.pairs:
        yield SeedMessage(0, author, pairs=(pair,))
    for share in message.shares:
        yield SeedMessage(0, author, shares=(share,))


def _merge(values: Iterable[SeedMessage], slot: int) -> Iterable[SeedMessage]:
    """One message for the values of each author."""
    messages: dict[NodeId, SeedMessage] = {}
    for value in values:
        message = messages.get(value.author, SeedMessage(slot, value.author))
        messages[value.author] = replace(
            message,
            own_seed=message.own_seed or value.own_seed,
            pairs=message.pairs + value.pairs,
            shares=message.shares + value.shares,
            vectors=message.vectors or value.vectors,
        )
    return messages.values()
