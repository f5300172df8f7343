"""Privacy accounting by Google's library: the noise for a target epsilon, and the loss spent.

The only importer of dp-accounting. Epsilon follows from the privacy loss distribution of sampled
Gaussian noise (Koskela, Jälkö and Honkela, "Computing tight differential privacy guarantees using
FFT", 2020), for a row, or a hospital, that is present or contributes zero.
"""

from __future__ import annotations

import math
from functools import cache
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from tclearn.installing import how_to_install

from ..errors import SpecError

if TYPE_CHECKING:
    import dp_accounting

_INTERVAL: Final = 1e-3
"""The discretisation step of privacy losses; it is conservative, and affects the fifth digit."""
_DIGITS: Final = 1000
"""Noise and epsilon are rounded up to thousandths, so that all machines agree."""
_SAFE_DELTA_MIN: Final = 1e-14
_NOISE_MAX: Final = 2**31
GROUP_ROWS_MAX: Final = 100
"""The most rows of a patient for which `group_epsilon` computes a bound."""


def compute_epsilon(noise: float, sampling: float, steps: int, delta: float) -> float:
    """Return the epsilon spent by `steps` noised sums, rounded up.

    Args:
        noise: The standard deviation of the noise, divided by the sensitivity of one row or
            hospital.
        sampling: The probability that a row or hospital is in a sum.
        delta: The probability that the bound fails.

    Raises:
        SpecError: dp-accounting is not installed.
    """
    return math.ceil(_account(_make_event(noise, sampling, steps), delta) * _DIGITS) / _DIGITS


@cache
def group_epsilon(
    noise: float, sampling: float, steps: int, delta: float, rows: int
) -> float | None:
    """Return the epsilon of a patient whose rows are sampled and clipped separately, rounded up.

    The sensitivity of a step is the binomial number of the patient's rows in it. None means too
    many rows or no finite bound; see `compute_epsilon` for the other arguments.
    """
    if rows > GROUP_ROWS_MAX:
        return None
    library, counts = _import_library(), list(range(rows + 1))
    probabilities = [
        math.comb(rows, k) * sampling**k * (1 - sampling) ** (rows - k) for k in counts
    ]
    # The grid grows with the losses, or it would take minutes; a coarse grid only overstates them.
    interval = min(5 * _INTERVAL * (rows / noise) * max(rows / noise, 1), 100.0)
    accountant = library.pld.PLDAccountant(value_discretization_interval=interval)
    with np.errstate(all="ignore"):
        accountant.compose(
            library.dp_event.MixtureOfGaussiansDpEvent(noise, counts, probabilities), steps
        )
        epsilon = float(accountant.get_epsilon(delta))
    return math.ceil(epsilon * 10) / 10 if math.isfinite(epsilon) else None


@cache
def calibrate_noise(epsilon: float, sampling: float, steps: int, delta: float) -> float:
    """Return the smallest noise that achieves an epsilon; see `compute_epsilon`.

    Raises:
        SpecError: dp-accounting is not installed, or cannot resolve so small an epsilon or delta.
    """
    # The library counts the tails that it cuts off as failures, which no noise makes up for.
    if delta < _SAFE_DELTA_MIN and math.isinf(_account(_make_event(2.0, sampling, steps), delta)):
        raise SpecError(
            f"delta {delta:g} is too small to account for; use {_SAFE_DELTA_MIN:g} or more"
        )
    library = _import_library()
    calibrated = library.calibrate_dp_mechanism(
        _CachingAccountant,
        lambda noise: _make_event(noise, sampling, steps),
        epsilon,
        delta,
        library.ExplicitBracketInterval(*_bracket_noise(epsilon, sampling, steps, delta)),
        tol=1 / _DIGITS,
    )
    return math.ceil(float(calibrated) * _DIGITS) / _DIGITS


def _bracket_noise(epsilon: float, sampling: float, steps: int, delta: float) -> tuple[int, int]:
    """Return a noise that is too small for an epsilon, and one that suffices.

    The last digit of the search depends on this bracket, and each version of the library would
    choose another. Stored runs need those of version 0.6: 0 to 1, 1 to 3, 3 to 7, and so on.
    """
    low = 0
    while (high := 2 * low + 1) < _NOISE_MAX:
        if _account(_make_event(high, sampling, steps), delta) <= epsilon:
            return low, high
        low = high
    raise SpecError(f"no noise achieves epsilon {epsilon:g} with delta {delta:g}; raise either")


def _make_event(noise: float, sampling: float, steps: int) -> dp_accounting.DpEvent:
    library = _import_library()
    event = library.GaussianDpEvent(noise)
    if sampling < 1:
        event = library.PoissonSampledDpEvent(sampling, event)
    return library.SelfComposedDpEvent(event, steps)


@cache
def _account(event: dp_accounting.DpEvent, delta: float) -> float:
    """The epsilon of an event, before rounding."""
    accountant = _import_library().pld.PLDAccountant(value_discretization_interval=_INTERVAL)
    return float(accountant.compose(event).get_epsilon(delta))


class _CachingAccountant:
    """A one-event privacy accountant with a cache, since the calibration repeats noise levels."""

    def __init__(self) -> None:
        self.ledger = _import_library().NoOpDpEvent()

    def compose(self, event: dp_accounting.DpEvent) -> _CachingAccountant:
        self.ledger = event
        return self

    def get_epsilon(self, delta: float) -> float:
        return _account(self.ledger, delta)


def _import_library() -> Any:
    try:
        import dp_accounting
        import dp_accounting.pld
    except ImportError:
        raise SpecError(
            "privacy accounting needs dp-accounting: " + how_to_install("dp-accounting")
        ) from None
    return dp_accounting
