"""Builds the history of a slot from the inputs and outputs of its nodes.

The caller reports what each lane (a hospital or twin) signs, receives and decides. `Recorder` turns
that into the steps of a sequence diagram, and tracks what each lane has heard, so that it can say
which quorum caused a step or is still missing.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.config.notes.catching_up import may_leave_behind
from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets, convinces
from tclearn.consensus.statements import REASON_DEADLINE, Prepare, Proposal, Statement, Verdict
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .folding import TraceLine, find_repeats
from .reasons import EXPLAINED_PROTOCOLS, Wait, describe_wait, explain_step, explain_wait
from .rules import Rule, list_deciding_rules, list_signing_rules
from .steps import BYZANTINE, History, Receipt, Step, StepKind
from .wording import (
    ValueLetters,
    describe_forwarded,
    describe_statement,
    detail_statement,
    label_statement,
)

Absences = Callable[[str], Mapping[str, str]]
"""Maps a lane (a hospital or twin) to the lanes that it cannot hear, each with the cause."""

_VERDICTS: Final = {True: StepKind.ACCEPT, False: StepKind.REJECT}


class Recorder:
    """Collects the steps of a history. A message is attached to its receiver's next step."""

    def __init__(
        self,
        lanes: Sequence[str],
        faulty: Mapping[str, str],
        values: Iterable[Digest] = (),
        protocol: str = "",
        quorum_sets: QuorumSets | None = None,
    ) -> None:
        """Start a history in which `values` are called A, B and so on.

        With a `protocol` and its `quorum_sets`, steps and waits get their reasons.
        """
        self.name = ValueLetters(values)
        self.now_us: int | None = None
        """The time of the next steps; the caller advances it."""
        self.decided: dict[str, str] = {}
        """By lane (a hospital or twin), the letter that names the value that it decided."""
        self._lanes = tuple(lanes)
        self._faulty = faulty
        self._steps: list[Step] = []
        self._unread: dict[str, list[Receipt]] = {}
        self._delivered: dict[str, set[Receipt]] = {}
        self._origins: dict[tuple[str, Statement], Receipt] = {}
        self._latest: dict[str, dict[tuple[str, bool], str]] = {}
        self._down: set[str] = set()
        self._protocol = protocol
        self._quorum_sets = quorum_sets or {}
        self._refused: defaultdict[str, set[str]] = defaultdict(set)
        """By lane, the senders of the messages that it has refused."""
        self._statements: dict[int | None, tuple[str, Statement]] = {}
        """By the number of a step, its lane and the statement that it signs."""
        self._signed_by_lane: defaultdict[str, list[Statement]] = defaultdict(list)
        """By lane, the statements that it has signed, in order."""
        self._heard: defaultdict[str, dict[Statement, set[NodeId]]] = defaultdict(dict)
        """By lane, its own statements and those received since its restart, with their signers."""
        self.caught_up: set[str] = set()
        """The lanes that have copied the slot's block without a decision; the caller adds them."""

    def act(
        self,
        lane: str,
        kind: StepKind,
        label: str,
        words: str,
        detail: str = "",
        value: str = "",
        *,
        reason: str = "",
    ) -> int:
        """Add a step to the diagram's column for a hospital or twin, and return its number."""
        if kind is StepKind.CRASH:
            self._down.add(lane)
        elif kind is StepKind.RECOVER:
            self._down.discard(lane)
            self._delivered.pop(lane, None)
            self._heard[lane] = {
                statement: {_node_of(lane)} for statement in self._signed_by_lane[lane]
            }
        step = Step(
            number=len(self._steps),
            kind=kind,
            lane=lane,
            label=label,
            detail=detail,
            words=words,
            reason=reason,
            value=value,
            time_us=self.now_us,
            received=tuple(self._unread.pop(lane, ())),
        )
        self._steps.append(step)
        return step.number

    def change_network(self, label: str, words: str, sides: Iterable[Iterable[str]] = ()) -> None:
        """Add a step that partitions the network into `sides`; without any, it reconnects it."""
        self.act("", StepKind.NETWORK, label, words)
        self._steps[-1] = replace(self._steps[-1], sides=tuple(map(tuple, sides)))

    def sign(self, lane: str, statement: Statement) -> Receipt:
        """Add the step in which `lane` sends a statement, once; return what receivers get."""
        if (known := self._origins.get((lane, statement))) is not None:
            return known
        phase, value = label_statement(statement, self.name)
        label, detail = f"{phase} {value}".rstrip(), detail_statement(statement, self.name)
        if isinstance(statement, Verdict):
            kind = _VERDICTS[statement.accept]
            words = phase if detail == REASON_DEADLINE else f"{phase} the candidate"
            words += f" ({detail})" if detail else ""
        else:
            kind = StepKind.PROPOSE if isinstance(statement, Proposal) else StepKind.SEND
            words = describe_statement(statement, self.name)

        self._hear(lane, lane, statement)
        reason = self._explain(
            lane, list_signing_rules(statement, self._signed_by_lane[lane], self.name)
        )
        number = self.act(lane, kind, label, f"signs '{words}'", detail, value, reason=reason)
        self._signed_by_lane[lane].append(statement)
        self._statements[number] = lane, statement

        latest = self._latest.setdefault(lane, {})
        for key in (phase, False), (phase, bool(value)):
            latest.pop(key, None)
        latest[phase, bool(value)] = words  # a vote for nothing does not hide the last for a value
        self._origins[lane, statement] = Receipt(lane, words, number)
        return self._origins[lane, statement]

    def receive(
        self,
        lane: str,
        sender: str,
        statement: Statement,
        forwarded: Iterable[tuple[str, Statement]] = (),
    ) -> None:
        """Record that `lane` receives a statement from `sender`, with any forwarded ones.

        If no step of the sender has signed the statement, it is a lie, and that step is added now.
        """
        receipt = self.sign(sender, statement)
        carried = tuple(forwarded)
        for signer, signed_statement in carried:
            self._hear(lane, signer, signed_statement)
        self.deliver(lane, replace(receipt, forwarded=describe_forwarded(carried, self.name)))

    def deliver(self, lane: str, receipt: Receipt, *, is_exact: bool = True) -> None:
        """Queue a message for the lane's next step, unless it has arrived since the last restart.

        If `is_exact` is False, the statement may have been altered, so it is not used to explain
        steps.
        """
        if receipt not in (delivered := self._delivered.setdefault(lane, set())):
            delivered.add(receipt)
            self._unread.setdefault(lane, []).append(receipt)
            if is_exact and receipt.origin in self._statements:
                self._hear(lane, *self._statements[receipt.origin])

    def refuse(self, lane: str, sender: str) -> None:
        """Note that a lane has refused a message, which may explain its wait."""
        self._refused[lane].add(sender)

    def has_signed(self, lane: str, statement: Statement) -> bool:
        """Whether a step of the lane has sent this statement."""
        return (lane, statement) in self._origins

    def acknowledge(self, absences: Absences | None = None) -> dict[str, Wait]:
        """Add a "waits" step for undecided hospitals, and return the waits that can be explained.

        A lane gets the step if it has unanswered messages, or if `absences` leave it no quorum.
        """
        waits = {}
        for lane in self._lanes:
            if lane in self.decided:
                continue
            reason = ""
            if wait := self._find_wait(lane, absences(lane) if absences else {}):
                waits[lane] = wait
                reason = describe_wait(wait)
            if lane in self._unread or (wait and absences):
                self.act(lane, StepKind.NOTE, "waits", "waits", reason=reason)
        return waits

    def time_out(self, lane: str, timer: str) -> None:
        """Add the expiry of a timer."""
        self.act(lane, StepKind.TIMEOUT, "times out", f"times out ({timer})", timer)

    def decide(self, lane: str, value: Digest, how: str = "") -> None:
        """Add a lane's decision, unless it has one."""
        if lane not in self.decided:
            letter = self.decided[lane] = self.name(value)
            words = f"decides {letter} {how}".rstrip()
            rules = () if how else list_deciding_rules(value, self._heard[lane], self.name)
            reason = self._explain(lane, rules)
            self.act(lane, StepKind.DECIDE, f"decides {letter}", words, how, letter, reason=reason)

    def __len__(self) -> int:
        return len(self._steps)

    def finish(
        self,
        *,
        fold_from: int = 0,
        without_node: Iterable[str] = (),
        notes: Iterable[str] = (),
        absences: Absences | None = None,
    ) -> History:
        """Return the history in time order, collapsing repeated rounds from step `fold_from` on."""
        self.now_us = max((step.time_us or 0 for step in self._steps), default=0) or self.now_us
        waits = self.acknowledge(absences)
        steps = sorted(self._steps, key=lambda step: step.time_us or 0)
        stateless = set(without_node)
        return History(
            lanes=self._lanes,
            faulty=self._faulty,
            steps=(*steps[:fold_from], *_fold(steps[fold_from:], self._lanes)),
            states={lane: self._state(lane) for lane in self._lanes if lane not in stateless},
            values={letter: value.hex()[:16] for value, letter in self.name.letters.items()},
            notes=tuple(notes),
            waits=waits,
            down=frozenset(self._down),
            has_ballots=any(
                isinstance(signed_statement, Prepare)
                for _, signed_statement in self._statements.values()
            ),
        )

    def _hear(self, lane: str, signer: str, statement: Statement) -> None:
        self._heard[lane].setdefault(statement, set()).add(_node_of(signer))

    def _follows_rules(self, lane: str) -> bool:
        return lane not in self._faulty and _node_of(lane) in self._quorum_sets

    def _explain(self, lane: str, rules: Iterable[Rule]) -> str:
        if not self._follows_rules(lane) or self._protocol not in EXPLAINED_PROTOCOLS:
            return ""
        return explain_step(_node_of(lane), rules, self._heard[lane], self._quorum_sets)

    def _find_wait(self, lane: str, absent: Mapping[str, str]) -> Wait | None:
        if not self._follows_rules(lane) or lane in self._down or lane in self.caught_up:
            return None
        if self._lacks_late_votes(lane, absent):
            quorum_set = self._quorum_sets[_node_of(lane)]
            return Wait(quorum_set=quorum_set, lacks_late_votes=True)
        if self._protocol not in EXPLAINED_PROTOCOLS:
            return None
        if not self._signed_by_lane[lane]:
            return None  # it may not have reached this slot

        heard = self._heard[lane]
        senders = {receipt.sender for receipt in self._delivered.get(lane, ())}
        audible = senders.union(*heard.values()).intersection(self._lanes).difference(absent)
        present = set(map(_node_of, (lane, *audible)))

        # A liar may claim any quorum set, so no wait is put down to its declared one.
        liars = (_node_of(name) for name, mark in self._faulty.items() if mark == BYZANTINE)
        claimed = {**self._quorum_sets, **{liar: QuorumSet(1, (liar,)) for liar in liars}}
        return explain_wait(_node_of(lane), present, heard, claimed, absent)

    def _lacks_late_votes(self, lane: str, absent: Mapping[str, str]) -> bool:
        """Whether a hospital refused an honest peer's block for lack of the votes that it needs.

        This holds only if it could reach a quorum, and the protocol can leave a hospital behind.
        """
        reachable = set(self._lanes).difference(absent, self._faulty) | {lane}
        holders = reachable & (self.decided.keys() | self.caught_up)
        if holders.isdisjoint(self._refused[lane]):
            return False
        if not convinces(_node_of(lane), set(map(_node_of, reachable)), self._quorum_sets):
            return False  # it would wait under any protocol
        return may_leave_behind(self._protocol, self._quorum_sets)

    def _state(self, lane: str) -> str:
        if lane in self.decided:
            return f"decided {self.decided[lane]}"
        state = "down" if lane in self._down else "undecided"
        if latest := self._latest.get(lane):
            return f"{state}; last signed " + ", ".join(f"'{each}'" for each in latest.values())
        return f"{state}; signed nothing"


def _node_of(lane: str) -> NodeId:
    return NodeId(hospital_of(lane))


def _fold(steps: Sequence[Step], lanes: Sequence[str]) -> list[Step]:
    """Replace repeated rounds by one placeholder; a round ends before a lane's second timeout."""
    rounds: list[list[Step]] = [[]]
    expired: set[str] = set()
    for step in steps:
        if step.kind is StepKind.TIMEOUT:
            if step.lane in expired:
                rounds.append([])
                expired.clear()
            expired.add(step.lane)
        rounds[-1].append(step)
    lines = [
        [TraceLine(step.words, is_decision=step.kind is StepKind.DECIDE) for step in each]
        for each in rounds
    ]
    for run in reversed(list(find_repeats(lines, lanes))):
        folded = [step for number in run for step in rounds[number]]
        if all(step.kind not in _NEVER_FOLDED for step in folded):
            words = "repeat earlier actions in later rounds"
            rounds[run.start : run.stop] = [[fold_steps(folded, words)]]
    return [step for each in rounds for step in each]


_NEVER_FOLDED: Final = frozenset({StepKind.NETWORK, StepKind.CRASH, StepKind.RECOVER})


def fold_steps(steps: Sequence[Step], words: str) -> Step:
    """The step that stands for some omitted ones."""
    return Step(
        number=-1 - steps[0].number,
        kind=StepKind.FOLD,
        label=f"{len(steps)} steps omitted",
        words=f"{len(steps)} steps {words}",
        time_us=steps[0].time_us,
    )
