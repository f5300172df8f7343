"""Counterexamples and their traces, from any of the searches.

A counterexample is a case (one fully determined run of a slot) that violates agreement, validity,
termination or another checked property. Its trace tells the user what happens in that case.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from tclearn.consensus.proofs.forensics import Signed, convict
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.properties import Violation
from tclearn.simulation.engine.protocols import protocol_kind

from ..history.steps import History
from .system import System


@dataclass(frozen=True, slots=True)
class Counterexample[CaseT]:
    """A case that violates a property, both as found and after minimisation."""

    violation: Violation
    """The violation in the minimised case."""
    case: CaseT
    """The minimised case."""
    first: CaseT
    """The case as the search found it."""


@dataclass(frozen=True, slots=True)
class CaseTrace:
    """The events of one case."""

    lines: tuple[str, ...]
    """The events, in words."""
    folded: tuple[str, ...]
    """The `lines`, without the rounds that repeat earlier ones."""
    history: History
    """The events as steps, and each hospital's last state."""
    violation: Violation | None
    """The first violation."""
    undecided: tuple[str, ...]
    """The honest hospitals that did not decide."""
    length: str
    """The number of rounds or moves, with its unit."""
    culprits: Mapping[NodeId, str]
    """The hospitals that signed two contradictory statements, each with the reason."""
    livelock: Violation | None = None
    """The livelock that ends the case, if any; also the `violation` unless the protocol allows
    it."""

    def last_states(self) -> list[str]:
        """The lines that give each hospital's state at the end."""
        return ["at the end", *(f"  {lane}: {each}" for lane, each in self.history.states.items())]

    def conclusion(self) -> list[str]:
        """The lines that follow the events."""
        if self.violation is not None:
            result = f"{self.violation.property.value} violated: {self.violation.reason}"
        elif self.livelock is not None:
            result = f"note: {describe_allowed_livelock(self.livelock)}"
        elif self.undecided:
            late = ", ".join(self.undecided)
            result = f"nothing violated; {late} did not decide in {self.length}"
        else:
            result = f"nothing violated; decided after {self.length}"
        return [
            result,
            *(
                f"{node} is convicted by its own statements: {why}"
                for node, why in self.culprits.items()
            ),
        ]


def describe_allowed_livelock(livelock: Violation) -> str:
    """Describe a livelock of a protocol that does not promise termination during an attack."""
    return f"{livelock.reason}; this protocol promises a decision only once they fall silent"


def find_culprits(system: System, signed: Iterable[Signed]) -> dict[NodeId, str]:
    """The hospitals that contradict themselves in a transcript, with the reason."""
    rule = protocol_kind(system.protocol).contradicts
    return {node: rule(*pair) or "" for node, pair in sorted(convict(signed, rule).items())}
