"""The systematic exploration as an adversary: each turn is one case of the space, drawn by lot."""

from typing import Any, Final

from ...exploration.system import system_of
from ...exploration.twins.case import Case
from ...exploration.twins.configurations import Pace
from ...exploration.twins.lockstep import Lockstep
from ...exploration.twins.search import decision_rounds, violation_in
from ...exploration.twins.space import Bounds, Space
from ...scenario.scenario import Scenario
from ...scenario.streams import stream_seed
from ..measures import SAFETY, measures_of

_UNLOOKED_AT: Final = ("termination", "judgement")
"""What is not looked at here."""


class Explorer:
    """Plays cases of a small coalition in lock-step, by turns with two kinds of cuts.

    A few cuts that last as long as a decision let each side decide alone; many short ones, after
    which most go on without the others, find what a single hospital decided too early.
    """

    name: Final = "exploration"

    def __init__(self, scenario: Scenario, faulty: int) -> None:
        system = system_of(scenario)
        slow = Lockstep(system, Pace())
        sudden = Lockstep(system, Pace(free=True))
        long = Bounds(2, faulty, decision_rounds(slow))
        short = Bounds(5, faulty, 1, 12, mutations=True)
        self._kinds = ((slow, Space(system, long)), (sudden, Space(system, short)))

    def row(self, turn: int, seed: int) -> dict[str, Any]:
        """Play a case; what is not measured in lock-step is null."""
        lockstep, case = self._drawn(turn, seed)
        violation = violation_in(lockstep.play(case), case, lockstep, live=False)
        found: dict[str, Any] = dict.fromkeys(measures_of("protocol"))
        found |= {of: "held" for of in found if of in SAFETY}
        found |= dict.fromkeys(_UNLOOKED_AT, "undecided")
        if violation is not None:
            found[violation.property.value] = "violated"
        return found

    def arguments(self, turn: int, seed: int) -> tuple[str, ...]:
        """What `tclearn explore SCENARIO` is told to play the same case."""
        lockstep, case = self._drawn(turn, seed)
        return (*(["--free"] if lockstep.free else []), "--case", str(case))

    def _drawn(self, turn: int, seed: int) -> tuple[Lockstep, Case]:
        lockstep, space = self._kinds[turn % 2]
        return lockstep, space.case(stream_seed(seed, "case") % space.size)
