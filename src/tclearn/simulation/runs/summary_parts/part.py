"""Defines `SummaryPart`, by which a feature adds a value and its lines to a run's summary."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from tclearn.config.scenario import Scenario

    from ...coalition.bootstrap import Coalition
    from ...coalition.outcome import Outcome
    from ...engine.directory import RunDirectory

Lines: TypeAlias = Iterator[tuple[str, str]]
"""Lines of a run's summary, each a label and its text."""


class Detail(NamedTuple):
    """A line that `tclearn run` prints only with ``--verbose``."""

    label: str
    text: str


@dataclass(frozen=True, slots=True)
class WireBytes:
    """The bytes of a run's encrypted messages."""

    sent: int
    """All bytes that were sent."""
    readable: int
    """The bytes that an eavesdropper can decode."""
    readable_later: int
    """The bytes that an eavesdropper can decrypt once X25519 is broken."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoppedRun:
    """A run whose simulation has stopped, at its end or before it."""

    scenario: "Scenario"
    coalition: "Coalition"
    outcome: "Outcome"
    directory: "RunDirectory"
    """The folder of the run, with its ledgers and its trace."""
    traffic: WireBytes | None
    """The bytes that were counted during the simulation; None without encrypted transport."""

    @property
    def is_interrupted(self) -> bool:
        """Whether a signal stopped the run, in which case slow measurements are skipped."""
        return self.outcome.stopped_by is not None


@dataclass(frozen=True, slots=True)
class SummaryPart[Value]:
    """A field of a run's summary, with the functions that measure and describe its value."""

    field: str
    """The name of the field in `Summary`, which is its key in ``run.json``."""
    measure: Callable[[StoppedRun], Value | None] | None = None
    """Returns the value, or None if the run lacks the feature.

    An audit calls it again, so it must not depend on the clock or on the name of the run's folder.
    A part has no such function if its field is set at another moment of the run.
    """
    describe: Callable[[Value], Lines] | None = None
    """Yields the lines for a value that is not None. Without it, the part has no line."""
