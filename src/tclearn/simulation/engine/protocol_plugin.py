"""Adapts a user's protocol, the class `Protocol` in a Python file, to an agreement.

    class Protocol:
        def __init__(self, me: Me, **arguments): ...
        def step(self, event): ...      # an input of `tclearn.protocols`; returns outputs

Two conventions let certificates, evidence and audits work without the protocol's code. This module
enforces them on outgoing messages:

1. A hospital sends one message of each phase in a round. What grows is counted up in `round`, or is
   a `Growing`, of which no two convict anybody but by the protocol's own `contradicts`.
2. Who decides has said `commit` for the value, or heard it from a quorum in one round.

A breach is reported as an error in the file, with its line, and never counts against a hospital.
"""

from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any, Final, Never

from tclearn.config.plugins import STEP_SECONDS_MAX, Own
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
from .plugin_snapshot import OwnStates

_TIMER: Final = "own/"
"""The prefix for a user's timer whose name judging or the host also uses."""
_TAKEN: Final = (PROPOSAL_TIMER, VERDICT_TIMER, "host/", _TIMER)

_CHECKED_MAX: Final = 1024
"""The size of the cache of well-formed messages; many hospitals send equal ones."""

_ADVICE: Final = (
    "a correct hospital sends one message of each phase in a round: increase 'round', "
    "or send it as a Growing"
)
_SHOWN: Final = f"a quorum of '{DECIDES}' in one round shows a decision to others"


def rule_of(protocol: Own) -> Rule:
    """The rule for contradictions: the conventions for all protocols, and the protocol's own."""
    own_rule = getattr(protocol.made, "contradicts", None)
    if own_rule is None:
        return contradiction

    def contradicts(first: Statement, second: Statement) -> str | None:
        found = contradiction(first, second)
        if found or first.slot != second.slot or first == second:
            return found
        if not isinstance(first, OwnStatement) or not isinstance(second, OwnStatement):
            return None
        said = protocol.calling(
            lambda: bool(own_rule(first, second)), "in contradicts", STEP_SECONDS_MAX
        )
        return f"two messages of slot {first.slot} that the protocol excludes" if said else None

    return contradicts


class OwnAgreement:
    """Runs a user's protocol, and enforces the conventions that ledger and audit rely on."""

    def __init__(
        self, protocol: Own, states: OwnStates, me: Me, arguments: Mapping[str, Any]
    ) -> None:
        """Instantiate `protocol` with `me` and `arguments`.

        Hospitals whose snapshots are compared or exchanged must share `states`.

        Raises:
            OwnCodeError: It cannot be made so.
        """
        self._file = protocol
        self._me = me
        self._rule = rule_of(protocol)
        self._protocol = protocol.calling(
            lambda: protocol.made(me, **arguments), "during construction", STEP_SECONDS_MAX
        )
        if not callable(getattr(self._protocol, "step", None)):
            protocol.refuse("an object with a method 'step(event)'", "one without")
        self._states = states
        self._slot = 0
        self._said: dict[tuple[str, int], tuple[OwnStatement, ...]] = {}
        self._heard: dict[tuple[NodeId, str, int], tuple[OwnStatement, ...]] = {}

    def step(self, event: AgreementInput, /) -> tuple[Output, ...]:
        """Process one input, and return the outputs for the shell.

        Raises:
            OwnCodeError: The protocol raised something, or breaks a convention.
        """
        before: tuple[Output, ...] = ()
        match event:
            case Receive(sender=sender, statement=Message() | Growing() as said):
                if said.slot != self._slot:
                    return (Reject(sender, f"slot {said.slot} is not open"),)
                accusations = self._hear(sender, said)
                if accusations is None:
                    return ()
                before = accusations
            case Receive(sender=sender):
                return (Reject(sender, "no message of this protocol"),)
            case Begin(slot=slot):
                self._slot, self._said, self._heard = slot, {}, {}
            case Recall(statements=statements):
                for each in statements:
                    self._note(each)
                before = tuple(map(Broadcast, statements))
            case TimerExpired(slot=slot, timer=timer):
                event = TimerExpired(slot, timer.removeprefix(_TIMER))
            case Learn():
                return ()  # only SCP uses claimed quorum sets
            case Justified():
                pass
        where = f"at {self._me.name}, given {_words(event)}"
        protocol = self._protocol
        found = self._file.calling(
            lambda: list(_flat(protocol.step(event))), where, STEP_SECONDS_MAX
        )
        return (*before, *(kept for each in found for kept in self._kept(each, where)))

    def _hear(self, sender: NodeId, said: OwnStatement) -> tuple[Output, ...] | None:
        """Return accusations if a message contradicts an earlier one; None for a duplicate."""
        key = sender, said.phase, said.round
        known = self._heard.get(key, ())
        if said in known:
            return None
        self._heard[key] = (*known, said)
        if self._rule is not contradiction:
            known = tuple(
                each for (node, *_), all_ in self._heard.items() if node == sender for each in all_
            )
        first = next((each for each in known if self._rule(each, said) is not None), None)
        return () if first is None else (Accuse(sender, first, said),)

    def _note(self, said: Statement) -> None:
        if isinstance(said, OwnStatement):
            key = said.phase, said.round
            self._said[key] = (*self._said.get(key, ()), said)

    def _kept(self, output: Any, where: str) -> Iterator[Output]:
        """Translate an output for the shell, if it keeps to the conventions."""

        def refuse(sentence: str) -> Never:
            self._file.fail(f"{sentence}, {where}", getattr(output, "line", None))

        match output:
            case Record(statement=Message() | Growing() as said):
                fault = _fault_in(said, self._slot)
                if fault is not None:
                    refuse(fault)
                if said in self._said.get((said.phase, said.round), ()):
                    return  # it was signed before, and is only sent again
                for earlier in (each for same in self._said.values() for each in same):
                    why = self._rule(earlier, said)
                    if why is not None:
                        refuse(f"says {why}; {_ADVICE}")
                self._note(said)
                yield Record(said)
            case Broadcast(statement=Message() | Growing() as said, supporting=supporting):
                yield Broadcast(said, supporting)
            case SetTimer(slot=slot, timer=timer, delay_us=delay_us):
                if type(delay_us) is not int or delay_us < 1:
                    refuse(f"expected a timer of whole microseconds from 1, found {delay_us!r}")
                yield SetTimer(slot, _timer(timer), delay_us)
            case CancelTimer(slot=slot, timer=timer):
                yield CancelTimer(slot, _timer(timer))
            case Externalize(value=value):
                if not self._is_shown(value):
                    refuse(f"decides what neither it nor a quorum in one round has said: {_SHOWN}")
                yield Externalize(self._slot, value)
            case Reject():
                yield output
            case _:
                refuse(f"expected what 'tclearn.protocols' has for 'step', found {output!r:.100}")

    def _is_shown(self, value: Digest) -> bool:
        """Whether the received messages prove to others that a value was decided."""
        mine = [
            number
            for (phase, number), said in self._said.items()
            for each in said
            if decided_value(each) == value
        ]
        if mine:
            return True
        rounds: dict[int, set[NodeId]] = {}
        for (sender, _, number), said in self._heard.items():
            if any(decided_value(each) == value for each in said):
                rounds.setdefault(number, set()).add(sender)
        return any(map(self._me.convinced, rounds.values()))

    def snapshot(self) -> bytes:
        """The state: the user's object, and the messages sent and received.

        Raises:
            OwnCodeError: It holds what cannot be taken, such as a function made in a method.
        """
        state = self._protocol, self._slot, self._said, self._heard
        taken: bytes = self._file.calling(
            lambda: self._states.taken(state), "when its state was saved", STEP_SECONDS_MAX
        )
        return taken

    def restore(self, snapshot: bytes, /) -> None:
        """Return to the state of a snapshot."""
        self._protocol, self._slot, self._said, self._heard = self._states.put_back(snapshot)


@lru_cache(_CHECKED_MAX)
def _fault_in(said: OwnStatement, slot: int) -> str | None:
    """The defect of a malformed message, or None."""
    try:
        check_recordable(said)
    except Violation as violation:
        return f"expected {violation.expected}, found {violation.found}"
    if said.slot != slot:
        return f"expected a message of the open slot, {slot}, found one of slot {said.slot}"
    if said.phase == DECIDES and (said.more or isinstance(said, Growing)):
        return f"a message of the phase '{DECIDES}' says a value and nothing more: {_SHOWN}"
    return None


def _timer(name: str) -> str:
    """The name of a user's timer in the host."""
    return f"{_TIMER}{name}" if name.startswith(_TAKEN) else name


def _flat(outputs: Any) -> Iterator[Any]:
    """Flatten the result of `step`: None, one output, or nested tuples of outputs."""
    if outputs is None:
        return
    if isinstance(outputs, Iterable) and not isinstance(outputs, str | bytes):
        for each in outputs:
            yield from _flat(each)
    else:
        yield outputs


def _words(event: AgreementInput) -> str:
    """Describe an input in a few words."""
    match event:
        case Receive(sender=sender, statement=Message() | Growing() as said):
            return f"the {said.phase} of {sender} in round {said.round}"
        case TimerExpired(timer=timer):
            return f"the end of its timer '{timer}'"
        case _:
            return type(event).__name__
