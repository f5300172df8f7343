"""A point in the history of a chain, as a user names it: a height, a time, a round or a year."""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.config.errors import ScenarioError
from tclearn.config.schema.units import parse_duration
from tclearn.ledger.errors import StoreError
from tclearn.ledger.state import ChainState

from ..stored.walk import BrokenBlock, walk, walk_sound

_COUNTED: Final = re.compile(r"(?:(height|round|year)[ =-]*)?(\d{1,18})", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class ChainPosition:
    """A point in a ledger's history, given as a height, a time, a round or a year.

    It stands for the last block at which that quantity is at most `number`.
    """

    unit: str
    """`height`, `time` (in microseconds), `round` or `year`."""
    number: int

    @classmethod
    def parse(cls, text: str) -> "ChainPosition":
        """Read `7`, `2.5 s`, `round 30` or `year 3`; raise a `StoreError` for anything else."""
        if match := _COUNTED.fullmatch(text.strip()):
            return cls((match[1] or "height").lower(), int(match[2]))
        try:
            return cls("time", parse_duration(text))
        except ScenarioError:
            expected = "a height or a time such as '2.5 s', 'round 30' or 'year 3'"
            raise StoreError(f"expected {expected}, found {text!r}") from None

    def includes(self, state: ChainState) -> bool:
        """Whether a chain ends at this point or before it."""
        return self._measure(state) <= self.number

    def check_reached(self, last: ChainState, replica: Path) -> None:
        """Raise a `StoreError` if a replica ends earlier. A later time means its end."""
        if self.unit != "time" and (end := self._measure(last)) < self.number:
            raise StoreError(f"{replica} ends at {self.unit} {end}, and {self.number} is after it")

    def _measure(self, state: ChainState) -> int:
        if self.unit != "year":
            return {"height": state.height, "time": state.time_us, "round": state.round_count}[
                self.unit
            ]
        year = year_of(state)
        if year is None:
            raise StoreError("this ledger has no years (data.arrivals); give a height or 'round 3'")
        return year


def year_of(state: ChainState) -> int | None:
    """The year of the last round, from 1; None without a calendar."""
    blocks = state.genesis.data.blocks
    if blocks is None or blocks.rounds_per_year is None:
        return None
    return -(-state.round_count // blocks.rounds_per_year)


def state_at(replica: Path, text: str) -> ChainState:
    """Return the chain state of a replica at the point that `text` names, such as `round 30`.

    Raises:
        StoreError: The point cannot be read, or the replica is damaged or ends before it.
    """
    when, state = ChainPosition.parse(text), None
    for step in walk(replica):
        if isinstance(step, BrokenBlock):
            raise StoreError(f"{replica}: {step.violation}; see tclearn audit")
        if state is not None and not when.includes(step.after):
            return state
        state = step.after
    if state is None:
        raise StoreError(f"{replica} contains no block")
    when.check_reached(state, replica)
    return state


@dataclass(frozen=True, slots=True)
class DecisionBounds:
    """Bounds on how far a ledger was decided at some time.

    The exact height is unknown, because blocks record when they were proposed, not decided.
    """

    time_us: int
    """The time that was asked for."""
    decided_height: int
    """The last height that is known to have been decided by then."""
    next_proposal_us: int | None
    """The first later proposal, whose leader had decided all blocks before it; None without one."""


def bound_decisions(replica: Path, text: str) -> DecisionBounds | None:
    """Bound the height that was decided by the time in `text`; None if `text` is no time.

    `state_at` must have accepted `text`.
    """
    when = ChainPosition.parse(text)
    if when.unit != "time":
        return None
    decided_height = 0
    for step in walk_sound(replica):
        # The time of a block without a proposal is computed, and shows nothing.
        if step.block.core.proposer is None:
            continue
        if not when.includes(step.after):
            return DecisionBounds(when.number, decided_height, step.after.time_us)
        decided_height = step.after.height - 1
    return DecisionBounds(when.number, decided_height, None)
