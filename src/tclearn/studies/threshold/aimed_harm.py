"""The result of a targeted attack, which harms some patients and hardly changes the mean score."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, Literal, TypeAlias

from ..estimation.sides import Side, compare

AIMED_MARGIN: Final = 0.1
"""The rise in the victims' errors beyond which a harm is serious. It is a convention."""

HarmKind: TypeAlias = Literal["class", "backdoor"]
"""Whether the attackers make the model miss a class, or obey a trigger."""

NoBackdoor: TypeAlias = Literal["no-classes", "no-attacker", "no-trigger"]
"""Why no backdoor was measured.

no-classes   The model does not predict one class for each patient.
no-attacker  The mean score tolerates no attacker.
no-trigger   The data offer no trigger, or no patients on whom to test one.
"""

HarmFinding: TypeAlias = Literal["idle", "untested", "none", "possible", "shown"]
"""What the runs say of a harm.

idle      The attackers never sent a poisoned update.
untested  The honest model fails so many victims that no serious rise is possible.
none      The errors did not rise.
possible  They rose, but that may be chance.
shown     The whole interval of the rise is above zero, or enough seeds gave the same rise.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class AimedHarm:
    """The harm that tolerated attackers can do to some test patients; rates are fractions."""

    kind: HarmKind
    label: str
    """The class that is missed, or the one that the trigger produces."""
    hospitals: tuple[str, ...]
    """The attackers. If each seed draws the sizes, the largest under the scenario's own seed."""
    honest: float
    """The share of the victims who are misjudged without attackers. The victims of a backdoor are
    the patients of all other classes, with the trigger applied."""
    attacked: float
    """The share of the victims who are misjudged under the attack."""
    low: float | None
    """The lower end of the rise's 95 % interval over seeds; None unless their rises differ."""
    high: float | None
    seeds: int
    """The number of runs behind each rate. None of them was used to select the attack."""
    score_drop: float
    """The drop in the mean score on the test set T under the same attack."""
    faults: tuple[Mapping[str, Any], ...]
    """The attack, as the `faults` of a scenario."""
    at_cut_off: bool = False
    """Whether the rates use the cut-off that each run chooses on the shared validation set G,
    instead of a threshold of 0.5."""
    cut_off_rates: tuple[float, float] | None = None
    """For two classes whose rates use a threshold of 0.5: the honest and the attacked rate at the
    cut-off."""
    acted: bool = True
    """Whether an attacker acted in any run."""
    scenario_file: str | None = None
    """The scenario of the run with the largest rise, relative to the result's folder."""

    @property
    def rise(self) -> float:
        """The rate under the attack minus the rate without it."""
        return round(self.attacked - self.honest, 5)  # each run rounds its rates to millionths

    @property
    def finding(self) -> HarmFinding:
        """How strong the evidence for this harm is; `HarmFinding` lists the values."""
        if not self.acted:
            return "idle"
        if self.honest >= 1 - AIMED_MARGIN:
            return "untested"
        if self.rise <= 0:
            return "none"
        return "shown" if self._compare_rise(0) == "above" else "possible"

    @property
    def is_serious(self) -> bool:
        """Whether the errors rise by more than `AIMED_MARGIN`."""
        return self.acted and self.rise > AIMED_MARGIN

    @property
    def may_be_serious(self) -> bool:
        """Whether the harm is serious, or a backdoor whose interval exceeds `AIMED_MARGIN`.

        The success of a trigger varies widely between seeds, so a few of them may understate it.
        """
        has_risen = self.finding in ("possible", "shown")
        if self.kind == "backdoor" and has_risen and self.high is not None:
            return self._compare_rise(AIMED_MARGIN) != "below"
        return self.is_serious

    def _compare_rise(self, reference: float) -> Side:
        identical_seeds = self.seeds if self.low is None else 0
        return compare(self.rise, self.low, self.high, reference, identical_seeds=identical_seeds)
