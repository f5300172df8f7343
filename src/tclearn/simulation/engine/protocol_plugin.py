"""Adapts a user's protocol, the class `Protocol` in a Python file, to an agreement.

    class Protocol:
        def __init__(self, me: Me, **arguments): ...
        def step(self, event): ...      # an input of `tclearn.protocols`; returns outputs

Two conventions let certificates, evidence and audits work without the protocol's code. This module
enforces them on outgoing messages:

1. A hospital sends one message of each phase in a round. To revise it, it increases `round`, or
   uses the type `Growing`, whose messages conflict only if the protocol's `contradicts` says so.
2. A hospital decides a value only after it sent `commit` for it, or received that from a quorum
   in one round. Only a ledger needs this: elsewhere, another decision is noted as uncertified.

A breach is reported as an error in the file, with its line, and never counts against a hospital.

A `Message` has a slot, a phase, a round, a value and optional further fields (`more`). A `Growing`
is a message that its sender may later replace by an extended version, like SCP's nominations. `Me`
gives the protocol its hospital's name and quorum rule; `me.convinced(nodes)` says whether some
nodes contain a quorum.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any, Final, Never

from tclearn.config.user_code.plugins import STEP_SECONDS_MAX, Plugin
from tclearn.consensus.messages import (
    Accuse,
    AgreementInput,
    Begin,
    Broadcast,
    CancelTimer,
    Externalize,
    Justified,
    Learn,
    Output,
    Persist,
    Recall,
    Receive,
    Record,
    Reject,
    SetTimer,
    TimerExpired,
)
from tclearn.consensus.proofs.certificate import decided_value
from tclearn.consensus.proofs.forensics import Rule, contradiction
from tclearn.consensus.statements import DECIDES, Growing, Message, OwnStatement, Statement
from tclearn.consensus.validity import PROPOSAL_TIMER, VERDICT_TIMER
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.statement import check_recordable

from .node_config import Me
from .plugin_snapshot import PluginSnapshots

_TIMER: Final = "own/"
"""The prefix added to a custom timer's name if it would clash with a built-in timer."""
_RESERVED: Final = (PROPOSAL_TIMER, VERDICT_TIMER, "host/", _TIMER)

_LOG_NAME: Final = re.compile("[ -~]{1,63}")
"""The allowed names of a custom `Persist` entry. The built-in entries that store verdicts have
names of 64 hexadecimal digits, so a custom entry cannot overwrite them."""
_CHECKED_MAX: Final = 1024
"""The size of the cache of well-formed messages; many hospitals send equal ones."""

_ADVICE: Final = (
    "a correct hospital sends one message of each phase in a round: increase 'round', "
    "or send it as a Growing"
)
_PROOF_RULE: Final = f"a quorum of '{DECIDES}' in one round shows a decision to others"

_Versions = tuple[OwnStatement, ...]
"""One signer's distinct messages of a phase and round; several if they grow, or if it lies."""


def build_contradiction_rule(protocol: Plugin) -> Rule:
    """Return the test of whether two statements of one signer contradict each other.

    It combines the general rule with the custom protocol's `contradicts`, if that exists.
    """
    own_rule = getattr(protocol.made, "contradicts", None)
    if own_rule is None:
        return contradiction

    def contradicts(first: Statement, second: Statement) -> str | None:
        reason = contradiction(first, second)
        if reason or first.slot != second.slot or first == second:
            return reason
        if not isinstance(first, OwnStatement) or not isinstance(second, OwnStatement):
            return None
        excluded = protocol.calling(
            lambda: bool(own_rule(first, second)), "in contradicts", STEP_SECONDS_MAX
        )
        return f"two messages of slot {first.slot} that the protocol excludes" if excluded else None

    return contradicts


class ProtocolPlugin:
    """Runs a user's protocol, and enforces the conventions that ledger and audit rely on."""

    def __init__(
        self,
        protocol: Plugin,
        states: PluginSnapshots,
        me: Me,
        arguments: Mapping[str, Any],
        *,
        ledger: bool,
    ) -> None:
        """Instantiate `protocol` with `me` and `arguments`.

        Hospitals whose snapshots are compared or exchanged must share `states`. Set `ledger` if
        decisions go into a ledger: deciding without a certificate is then an error.

        Raises:
            PluginError: The constructor failed, or the object has no method `step`.
        """
        self._plugin = protocol
        self._me = me
        self._ledger = ledger
        self._rule = build_contradiction_rule(protocol)
        self.protocol = protocol.calling(
            lambda: protocol.made(me, **arguments), "during construction", STEP_SECONDS_MAX
        )
        """The instance of the custom protocol class."""
        if not callable(getattr(self.protocol, "step", None)):
            protocol.refuse("an object with a method 'step(event)'", "one without")
        self._states = states
        self.slot = 0
        """The open slot; 0 before the first."""
        self.uncertified = False
        """Whether the protocol has decided a value without a certificate."""
        self.has_set_timer = False
        """Whether the custom protocol has ever set a timer. `restore` does not reset this flag."""
        self._sent: dict[tuple[str, int], _Versions] = {}
        """This hospital's messages of the open slot, also those from before a crash, by phase and
        round."""
        self._received: dict[tuple[NodeId, str, int], _Versions] = {}
        """The received messages of the open slot, by signer, phase and round."""

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        """Process one input, and return the outputs for the caller to carry out.

        Raises:
            PluginError: The protocol raised an exception, or breaks a convention.
        """
        before: tuple[Output, ...] = ()
        match event:
            case Receive(sender=sender, statement=Message() | Growing() as message):
                if message.slot != self.slot:
                    return (Reject(sender, f"slot {message.slot} is not open"),)
                accusations = self._note_received(sender, message)
                if accusations is None:
                    return ()
                before = accusations
            case Receive(sender=sender):
                return (Reject(sender, "no message of this protocol"),)
            case Begin(slot=slot):
                self.slot, self._sent, self._received = slot, {}, {}
            case Recall(statements=statements):
                for statement in statements:
                    self._note_sent(statement)
                before = tuple(map(Broadcast, statements))
            case TimerExpired(slot=slot, timer=timer):
                event = TimerExpired(slot, timer.removeprefix(_TIMER))
            case Learn():
                return ()  # only SCP uses claimed quorum sets
            case Justified():
                pass
        where = f"at {self._me.name}, given {_describe(event)}"
        protocol = self.protocol
        outputs = self._plugin.calling(
            lambda: list(_flatten(protocol.step(event))), where, STEP_SECONDS_MAX
        )
        return (
            *before,
            *(output for returned in outputs for output in self._translate(returned, where)),
        )

    def _note_received(self, sender: NodeId, message: OwnStatement) -> tuple[Output, ...] | None:
        """Return accusations if a message contradicts an earlier one; None for a duplicate."""
        key = sender, message.phase, message.round
        earlier = self._received.get(key, ())
        if message in earlier:
            return None
        self._received[key] = (*earlier, message)
        if self._rule is not contradiction:
            earlier = tuple(
                heard
                for (node, *_), messages in self._received.items()
                if node == sender
                for heard in messages
            )
        first = next((heard for heard in earlier if self._rule(heard, message) is not None), None)
        return () if first is None else (Accuse(sender, first, message),)

    def _note_sent(self, statement: Statement) -> None:
        if isinstance(statement, OwnStatement):
            key = statement.phase, statement.round
            self._sent[key] = (*self._sent.get(key, ()), statement)

    def _translate(self, output: Any, where: str) -> Iterator[Output]:
        """Check a custom protocol's output against the conventions, and yield its built-in form."""

        def refuse(error_message: str) -> Never:
            self._plugin.fail(f"{error_message}, {where}", getattr(output, "line", None))

        match output:
            case Record(statement=Message() | Growing() as message):
                fault = _find_defect(message, self.slot)
                if fault is not None:
                    refuse(fault)
                if message in self._sent.get((message.phase, message.round), ()):
                    return  # it was signed before, and is only sent again
                for earlier in (sent for same in self._sent.values() for sent in same):
                    reason = self._rule(earlier, message)
                    if reason is not None:
                        refuse(f"says {reason}; {_ADVICE}")
                self._note_sent(message)
                yield Record(message)
            case Broadcast(
                statement=Message() | Growing() as message, supporting=supporting, to=to
            ):
                if to is not None and (strangers := to.difference(self._me.hospitals)):
                    found = min(map(repr, strangers))
                    refuse(f"expected hospitals as receivers of a {message.phase}, found {found}")
                yield Broadcast(message, supporting, to)
            case SetTimer(slot=slot, timer=timer, delay_us=delay_us):
                if type(delay_us) is not int or delay_us < 1:
                    refuse(f"expected a timer of whole microseconds from 1, found {delay_us!r}")
                self.has_set_timer = True
                yield SetTimer(slot, _timer_name(timer), delay_us)
            case CancelTimer(slot=slot, timer=timer):
                yield CancelTimer(slot, _timer_name(timer))
            case Externalize(value=value):
                if not isinstance(value, bytes):
                    refuse(f"expected a value to decide, found {value!r:.100}")
                self.uncertified = self.uncertified or not self._is_provable(value)
                if self.uncertified and self._ledger:
                    refuse(
                        f"decides what neither it nor a quorum in one round has said: {_PROOF_RULE}"
                    )
                yield Externalize(self.slot, value)
            case Persist(name=name, statements=statements):
                if defect := self._find_persist_defect(name, statements):
                    refuse(defect)
                yield Persist(name, tuple(statements))
            case Reject():
                yield output
            case _:
                refuse(f"expected what 'tclearn.protocols' has for 'step', found {output!r:.100}")

    def _find_persist_defect(self, name: object, statements: object) -> str | None:
        """Return why a custom protocol's `Persist` output is invalid; None if it is valid."""
        if not isinstance(name, str) or not _LOG_NAME.fullmatch(name):
            return f"expected a name of 1 to 63 ASCII characters to persist, found {name!r:.100}"
        if not isinstance(statements, Collection) or not all(
            map(self._is_known_message, statements)
        ):
            return f"expected received (sender, message) pairs, found {statements!r:.100}"
        return None

    def _is_known_message(self, pair: object) -> bool:
        """Whether `pair` is a (sender, message) that this hospital has received or sent."""
        match pair:
            case (str(sender), Message() | Growing() as message):
                heard = self._received.get((NodeId(sender), message.phase, message.round), ())
                return sender == self._me.name or message in heard
            case _:
                return False

    def _is_provable(self, value: Digest) -> bool:
        """Whether the received messages prove to others that a value was decided."""
        mine = [
            number
            for (phase, number), messages in self._sent.items()
            for message in messages
            if decided_value(message) == value
        ]
        if mine:
            return True
        rounds: dict[int, set[NodeId]] = {}
        for (sender, _, number), messages in self._received.items():
            if any(decided_value(message) == value for message in messages):
                rounds.setdefault(number, set()).add(sender)
        return any(map(self._me.convinced, rounds.values()))

    def snapshot(self) -> bytes:
        """The state: the user's object, and the messages sent and received.

        Raises:
            PluginError: The state cannot be pickled, for example because of a local function.
        """
        state = self.protocol, self.slot, self._sent, self._received, self.uncertified
        snapshot: bytes = self._plugin.calling(
            lambda: self._states.save(state), "when its state was saved", STEP_SECONDS_MAX
        )
        return snapshot

    def restore(self, snapshot: bytes, /) -> None:
        """Return to the state of a snapshot."""
        state = self._states.restore(snapshot)
        self.protocol, self.slot, self._sent, self._received, self.uncertified = state


@lru_cache(_CHECKED_MAX)
def _find_defect(message: OwnStatement, slot: int) -> str | None:
    """The defect of a malformed message, or None."""
    try:
        check_recordable(message)
    except Violation as violation:
        return f"expected {violation.expected}, found {violation.found}"
    if message.slot != slot:
        return f"expected a message of the open slot, {slot}, found one of slot {message.slot}"
    if message.phase == DECIDES and (message.more or isinstance(message, Growing)):
        return f"a message of the phase '{DECIDES}' says a value and nothing more: {_PROOF_RULE}"
    return None


def _timer_name(name: str) -> str:
    """Return a custom timer's name, prefixed if it could clash with a built-in timer."""
    return f"{_TIMER}{name}" if name.startswith(_RESERVED) else name


def _flatten(outputs: Any) -> Iterator[Any]:
    """Flatten the result of `step`: None, one output, or nested tuples of outputs."""
    if outputs is None:
        return
    if isinstance(outputs, Iterable) and not isinstance(outputs, str | bytes):
        for output in outputs:
            yield from _flatten(output)
    else:
        yield outputs


def _describe(event: AgreementInput) -> str:
    """Describe an input in a few words."""
    match event:
        case Receive(sender=sender, statement=Message() | Growing() as message):
            return f"the {message.phase} of {sender} in round {message.round}"
        case TimerExpired(timer=timer):
            return f"the end of its timer '{timer}'"
        case _:
            return type(event).__name__
