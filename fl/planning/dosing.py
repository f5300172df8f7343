"""Radiotherapy week by week: an environment in which a policy chooses the dose.

It has `reset` and `step` as gymnasium's vector environments do (Towers et al., "Gymnasium", 2024),
without needing it. Many patients are treated side by side; each is a row of its own, and its course
is deterministic.

The tumour follows the linear-quadratic model with repopulation (Fowler, "The linear-quadratic
formula and progress in fractionated radiotherapy", British Journal of Radiology, 1989), its control
Poisson's law; complications follow a log-logistic curve of the biologically effective dose. The
reward is the probability of control without complications (P+: Ågren, Brahme and Turesson, 1990).
The numbers are of the usual size and of no real patient: this must not be used for treatment.
"""

from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ..errors import SpecError

Floats: TypeAlias = npt.NDArray[np.float64]
Bools: TypeAlias = npt.NDArray[np.bool_]
Step: TypeAlias = tuple[Floats, Floats, Bools, Bools, dict[str, Any]]
"""Observations, rewards, terminated flags, truncated flags (never set), and empty info."""

WEEKS: Final = 6
"""Weeks of one treatment."""
DOSES_GY: Final = (1.5, 2.0, 2.5, 3.0)
"""The choices for a week: the dose of each of its fractions."""
OBSERVED: Final = ("cells", "sensitivity", "tolerance", "strain", "weeks left")
"""The observation of a patient: a tenth of the decimal logarithm of the tumour cells; two markers,
in standard deviations from the mean; the biologically effective dose to healthy tissue, in hundreds
of Gy; the remaining share of the treatment.
"""

_FRACTIONS: Final = 5
"""Fractions per week."""
_REPOPULATION: Final = 0.7
"""Growth of the logarithm of cells in a week."""
_REPAIR: Final = 0.03
"""Part of the strain on healthy tissue that a week repairs."""
_STEEPNESS: Final = 8.0
"""The steepness of the curve of complications."""


class DosePlanning:
    """A batch of patients who are treated in parallel."""

    def __init__(self, patients: npt.ArrayLike) -> None:
        """Create the environment, before any treatment.

        Args:
            patients: The initial observation of each, [n, 5] as in `OBSERVED`.

        Raises:
            SpecError: The patients have another shape.
        """
        self._patients = np.array(patients, dtype=np.float64)
        if self._patients.ndim != 2 or self._patients.shape[1] != len(OBSERVED):
            raise SpecError(
                f"patients are rows of {', '.join(OBSERVED)}, not {list(self._patients.shape)}"
            )
        self._state = self._patients.copy()

    def reset(
        self, *, seed: int | None = None, options: dict[str, Any] | None = None
    ) -> tuple[Floats, dict[str, Any]]:
        """Restart all treatments; the environment is deterministic, so the seed is ignored."""
        self._state = self._patients.copy()
        return self._state.copy(), {}

    def step(self, actions: npt.ArrayLike) -> Step:
        """Treat each patient for a week.

        Args:
            actions: One index into `DOSES_GY` per patient.
        """
        dose = np.array(DOSES_GY)[np.asarray(actions)]
        cells, sensitivity, tolerance, strain, left = self._state.T
        alpha = 0.32 + 0.06 * sensitivity  # per Gy
        killed = _FRACTIONS * alpha * dose * (1 + dose / 10) - _REPOPULATION
        cells = cells - killed / np.log(10) / 10
        strain = strain * (1 - _REPAIR) + _FRACTIONS * dose * (1 + dose / 3) / 100
        left = np.round(left - 1 / WEEKS, 6)
        self._state = np.stack([cells, sensitivity, tolerance, strain, left], axis=1)
        ended = left < 0.5 / WEEKS
        rewards = np.zeros(len(ended))
        if ended.any():  # the reward is the slowest part of a step
            rewards = np.where(ended, _cured_unharmed(cells, tolerance, strain), 0.0)
        return self._state.copy(), rewards, ended, np.zeros_like(ended), {}


def _cured_unharmed(cells: Floats, tolerance: Floats, strain: Floats) -> Floats:
    """The probability that no cell is left and healthy tissue is unharmed."""
    controlled = np.exp(-(10.0 ** np.minimum(10 * cells, 12)))
    tolerated_dose = 1.3 + 0.2 * tolerance  # the dose that harms half of the patients
    harmed: Floats = 1 / (1 + (tolerated_dose / np.maximum(strain, 1e-9)) ** _STEEPNESS)
    return np.asarray(controlled * (1 - harmed))
