"""The properties of agreement, shared by trials and by every search of the exploration.

`checker.Checker` follows a trial event by event. A search returns to earlier states, so it checks
states instead, with `find_violation` and `find_invalid_decision`.
"""

from collections.abc import Container, Sequence, Set
from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId


class Property(StrEnum):
    """A checked property. An honest instance is one that follows the protocol."""

    AGREEMENT = "agreement"
    """No two honest instances decide different values in one slot."""
    VALIDITY = "validity"
    """A value that an honest instance decides was justified at some honest instance."""
    SINGLE_DECISION = "single-decision"
    """No honest instance decides a slot twice. Studies and searches report it as consistency."""
    CONSISTENCY = "consistency"
    """No honest instance signs two statements that would convict it, or fails an invariant."""
    COMMIT_AFTER_PREPARE = "commit-after-prepare"
    """SCP, in trials: no honest instance accepts the commit of a ballot that none has prepared."""
    TERMINATION = "termination"
    """Correct instances that the faulty ones do not block decide once the network has healed."""


@dataclass(frozen=True, slots=True)
class Violation:
    """A property that does not hold."""

    property: Property
    reason: str
    """What went wrong, in one sentence."""


@dataclass(frozen=True, slots=True)
class FalseAccusation(Violation):
    """A node has accused an honest hospital; studies count that against `accountability` too."""


class ObservedState(Protocol):
    """The part of an instance's state that is checked."""

    @property
    def hospital(self) -> NodeId:
        """The hospital that runs the instance."""

    @property
    def decided(self) -> Digest | None:
        """The instance's first decision, if it has decided."""

    @property
    def accused(self) -> Set[NodeId]:
        """The hospitals that the instance has accused of contradicting themselves."""

    @property
    def broken(self) -> str | None:
        """A message on the rule that the instance broke by itself, if it broke one."""


def find_violation(
    honest: Sequence[ObservedState], twins: Sequence[ObservedState] = ()
) -> Violation | None:
    """The first violation of agreement or consistency.

    Twins run the protocol too, so their nodes must neither fail nor accuse an honest hospital.
    """
    instances = (*honest, *twins)
    for instance in instances:
        if instance.broken is not None:
            return Violation(Property.CONSISTENCY, instance.broken)
    decided = [instance for instance in honest if instance.decided is not None]
    for instance in decided[1:]:
        if instance.decided != decided[0].decided:
            reason = f"{decided[0].hospital} and {instance.hospital} decided differently"
            return Violation(Property.AGREEMENT, reason)
    hospitals = {instance.hospital for instance in honest}
    for instance in instances:
        if wronged := instance.accused & hospitals:
            reason = f"{instance.hospital} accuses {min(wronged)}, which is honest"
            return FalseAccusation(Property.CONSISTENCY, reason)
    return None


def find_invalid_decision(
    honest: Sequence[ObservedState], justified: Container[Digest]
) -> Violation | None:
    """The first violation of validity, given the values justified at any honest instance."""
    for instance in honest:
        if instance.decided is not None and instance.decided not in justified:
            reason = f"{instance.hospital} decided a value that was justified at no honest hospital"
            return Violation(Property.VALIDITY, reason)
    return None
