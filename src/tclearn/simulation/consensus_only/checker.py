"""Checks the `properties` of a trial outside the nodes, at every event.

An honest instance follows the protocol; a correct one also runs to the end. The checker keeps its
own copy of everything it judges by.
"""

from collections.abc import Callable, Mapping, Set
from dataclasses import dataclass
from typing import TypeAlias

from tclearn.config.faults import hospital_of
from tclearn.consensus.proofs.certificate import attempt_of, decided_value
from tclearn.consensus.proofs.forensics import contradiction
from tclearn.consensus.statements import Confirm, Externalized, Prepare, Statement, kind_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..engine.findings import InvariantFinding, Status
from ..engine.trace import short
from .properties import Property

_COMMITS = (Confirm, Externalized)
"""The kinds of SCP statement that accept a commit."""

SLOTS_KEPT_MAX = 1000
"""The number of slots whose statements are kept for the analysis of a fork."""


_HELD: Mapping[Property, str] = {
    Property.AGREEMENT: "no two honest hospitals decided differently",
    Property.VALIDITY: "every decision was justified at an honest hospital",
    Property.SINGLE_DECISION: "no honest hospital decided a slot twice",
    Property.CONSISTENCY: "no honest hospital contradicted itself",
    Property.COMMIT_AFTER_PREPARE: "every commit was accepted after its ballot was prepared",
}

_SlotRange: TypeAlias = tuple[int, int | None]
"""A first and a last slot, both included; the last is None while the range is open."""
_SlotValue: TypeAlias = tuple[int, Digest]
"""A slot, and a value for it."""
_StatementPair: TypeAlias = tuple[int, int]
"""The `id` of an earlier statement and that of a later one."""


@dataclass(frozen=True, slots=True)
class Fork:
    """Two honest instances that decided a slot differently."""

    slot: int
    first: Digest
    """The value that was decided first."""
    second: Digest


class Checker:
    """Checks safety and termination during a consensus-only run; `findings` gives the results."""

    def __init__(
        self,
        honest: Set[str],
        required: Set[str],
        watched: Set[str],
        alone: Set[str],
        slots: int | None,
        done: Callable[[], None],
    ) -> None:
        """Watch a trial of this many `slots`; with None, the caller reports each `finish`.

        The `required` instances must decide. The trial waits for the `watched` ones, a superset,
        and calls `done` when they have decided all slots. An instance in `alone` is a quorum by
        itself.
        """
        self.honest = honest
        """Instances that follow the protocol."""
        self.statements_by_slot: dict[int, dict[str, list[Statement]]] = {}
        """All signed statements, by slot and instance."""
        self.forks: list[Fork] = []
        """The first fork of each slot that has one."""
        self.inconsistent: set[NodeId] = set()
        """Honest hospitals that signed contradictory statements."""
        self.views: dict[int, int] = {}
        """By slot, the view or ballot of its first decision, counted from 1. A slot is missing if
        no honest instance had committed its value."""
        self.is_out_of_slots = False
        """Whether a host hit its limit of failed slots, perhaps by chance: no proof of a halt."""
        self._corrupted_slots: dict[str, list[_SlotRange]] = {}
        """By instance, the slots in which an adversary controlled it, in order."""
        self._waiting = set(required)
        """The required instances that have not finished; a subset of `_watched`."""
        self._watched = set(watched)
        """The instances that the trial still waits for. It is done when the last one finishes."""
        self._finished: set[str] = set()
        """The instances that have decided the last slot, even while they were corrupted."""
        self._self_quorums = alone
        self._slots = slots
        self._done = done
        self._justified: set[_SlotValue] = set()
        """The values that were justified at an instance while it followed the protocol."""
        self._prepared: set[_SlotValue] = set()
        """The values that any instance, even a Byzantine one, has voted to commit under SCP."""
        self._decided: dict[int, tuple[Digest, str]] = {}
        """By slot, the first value that an honest instance decided, and that instance."""
        self._decisions: dict[tuple[int, str], Digest] = {}
        """By slot and honest instance, its first decision."""
        self._forked: set[int] = set()
        """The slots of `forks`."""
        self._compared: dict[int, dict[_StatementPair, str | None]] = {}
        """By slot and pair, why two statements contradict each other; None if they do not. It has
        the same slots as `statements_by_slot`."""
        self._violations: dict[Property, InvariantFinding] = {}
        """The first violation of each property."""

    def held(self, instance: str, slot: int, *, held: bool) -> None:
        """Note that an instance is corrupted from `slot` on, or is released after `slot`.

        The instance is exempt from the checks while it is corrupted.
        """
        if held:
            self._corrupted_slots.setdefault(instance, []).append((slot, None))
        else:
            self._corrupted_slots[instance][-1] = self._corrupted_slots[instance][-1][0], slot

    def wait_for(self, required: Set[str], watched: Set[str]) -> None:
        """Change which instances must decide (`required`) and which the trial waits for."""
        self._waiting = set(required) - self._finished
        self._watched = set(watched) - self._finished
        if not self._watched:
            self._done()

    def follows(self, instance: str, slot: int) -> bool:
        """Whether an instance is honest in a slot: neither Byzantine nor under an adversary."""
        return instance in self.honest and not any(
            first <= slot and (last is None or slot <= last)
            for first, last in self._corrupted_slots.get(instance, ())
        )

    def justified(self, instance: str, slot: int, value: Digest) -> None:
        """Note that an instance may decide a value."""
        if self.follows(instance, slot):
            self._justified.add((slot, value))

    def note_statement(self, instance: str, statement: Statement, time_us: int) -> None:
        """Check a statement that an instance signed."""
        if isinstance(statement, Prepare) and statement.commit_counter:
            self._prepared.add((statement.slot, statement.ballot.value))
        before = self._statements(instance, statement.slot)
        if self.follows(instance, statement.slot):
            for earlier in before:
                reason = self._contradiction(earlier, statement)
                if reason is not None:
                    self.inconsistent.add(NodeId(hospital_of(instance)))
                    where = f"{instance} said {kind_of(statement)}"
                    self.violate(Property.CONSISTENCY, f"{where}: {reason}", time_us)
            if isinstance(statement, _COMMITS):
                self._check_prepared(instance, statement, time_us)
        before.append(statement)

    def lied(self, instance: str, statement: Statement) -> None:
        """Record a statement that a Byzantine instance sent in place of its node's own."""
        before = self._statements(instance, statement.slot)
        if statement not in before:
            before.append(statement)

    def decided(self, instance: str, slot: int, value: Digest, time_us: int) -> None:
        """Check a decision of an honest instance, and mark any instance finished at the last slot.

        An instance that the adversary has released must decide even a slot in which it is exempt.
        """
        if self.follows(instance, slot):
            self._check_decision(instance, slot, value, time_us)
        if slot == self._slots:
            self.finish(instance)

    def _check_decision(self, instance: str, slot: int, value: Digest, time_us: int) -> None:
        before = self._decisions.setdefault((slot, instance), value)
        if before != value:
            reason = f"{instance} decided slot {slot} twice: {short(before)} and {short(value)}"
            self.violate(Property.SINGLE_DECISION, reason, time_us)
        if (slot, value) not in self._justified:
            reason = (
                f"{instance} decided {short(value)} in slot {slot}, which was justified at no "
                "honest hospital"
            )
            self.violate(Property.VALIDITY, reason, time_us)
        if slot not in self._decided:
            self._note_view(slot, value)
        self._check_agreement(instance, slot, value, time_us)

    def _note_view(self, slot: int, value: Digest) -> None:
        """Note the latest view in which an honest instance has committed the decided value."""
        views = [
            _view_of(statement)
            for instance, statements in self.statements_by_slot.get(slot, {}).items()
            if self.follows(instance, slot)
            for statement in statements
            if decided_value(statement) == value
        ]
        if views:
            self.views[slot] = max(views)

    def finish(self, instance: str) -> None:
        """Mark an instance as finished; the trial ends once all watched instances are."""
        self._finished.add(instance)
        if instance in self._watched:
            self._waiting.discard(instance)
            self._watched.remove(instance)
            if not self._watched:
                self._done()

    def findings(self, *, quiet: bool) -> Mapping[Property, InvariantFinding]:
        """The status of every property at the end; `quiet` means that nothing new can happen."""
        findings = {
            checked_property: self._violations.get(
                checked_property, InvariantFinding(Status.HELD, reason)
            )
            for checked_property, reason in _HELD.items()
        }
        findings[Property.TERMINATION] = self._termination(quiet=quiet)
        return findings

    def _termination(self, *, quiet: bool) -> InvariantFinding:
        if not self._waiting:
            return InvariantFinding(Status.HELD, "every correct hospital decided every slot")
        late = f"{min(self._waiting)} and {len(self._waiting) - 1} more did not decide"
        if quiet and not self.is_out_of_slots:
            return InvariantFinding(Status.VIOLATED, f"{late}, and nothing new can happen")
        return InvariantFinding(Status.UNDECIDED, f"{late} in time")

    def _statements(self, instance: str, slot: int) -> list[Statement]:
        of_slot = self.statements_by_slot.get(slot)
        if of_slot is None:
            of_slot = self.statements_by_slot[slot] = {}
            self._compared[slot] = {}
            if len(self.statements_by_slot) > SLOTS_KEPT_MAX:
                first = min(self.statements_by_slot)
                del self.statements_by_slot[first], self._compared[first]
        return of_slot.setdefault(instance, [])

    def _contradiction(self, earlier: Statement, statement: Statement) -> str | None:
        """`contradiction`, cached by identity: all instances send nearly the same statements."""
        # `statements_by_slot` keeps both alive as long as this cache, so their ids stay unique.
        compared = self._compared.get(statement.slot)
        if compared is None:
            return contradiction(earlier, statement)
        pair = (id(earlier), id(statement))
        if pair not in compared:
            compared[pair] = contradiction(earlier, statement)
        return compared[pair]

    def _check_prepared(
        self, instance: str, statement: Confirm | Externalized, time_us: int
    ) -> None:
        ballot = statement.ballot if isinstance(statement, Confirm) else statement.commit
        if instance in self._self_quorums:
            # A quorum of one prepares and commits at once, without a word between.
            self._prepared.add((statement.slot, ballot.value))
        if (statement.slot, ballot.value) not in self._prepared:
            reason = (
                f"{instance} accepted commit of {short(ballot.value)}, which no hospital prepared"
            )
            self.violate(Property.COMMIT_AFTER_PREPARE, reason, time_us)

    def _check_agreement(self, instance: str, slot: int, value: Digest, time_us: int) -> None:
        first, who = self._decided.setdefault(slot, (value, instance))
        if first == value or slot in self._forked:
            return
        self._forked.add(slot)
        self.forks.append(Fork(slot, first, value))
        reason = (
            f"in slot {slot} {who} decided {short(first)} and {instance} decided {short(value)}"
        )
        self.violate(Property.AGREEMENT, reason, time_us)

    def violate(self, which: Property, reason: str, time_us: int) -> None:
        """Note a violation; the first one of a property counts."""
        self._violations.setdefault(which, InvariantFinding(Status.VIOLATED, reason, time_us))


def _view_of(commit: Statement) -> int:
    """The view or ballot of a deciding statement, counted from 1."""
    match commit:
        case Confirm():
            return commit.commit_counter
        case Externalized():
            return commit.commit.counter
        case _:
            return attempt_of(commit) + 1


def group_by_hospital(by_instance: Mapping[str, list[Statement]]) -> dict[NodeId, list[Statement]]:
    """Merge the statements of an instance and its twin, which sign under one name."""
    joined: dict[NodeId, list[Statement]] = {}
    for instance in sorted(by_instance):
        joined.setdefault(NodeId(hospital_of(instance)), []).extend(by_instance[instance])
    return joined
