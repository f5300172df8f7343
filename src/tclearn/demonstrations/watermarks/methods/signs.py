"""Secret sequences of signs, and the significance of a correlation with them.

Every watermark adds secret signs and later tests for them. The signs of an unused name are
independent of the tested values. The false positive rate is therefore bounded without assumptions
about models, images or attacks.

Members who compare their copies see where they differ, and can take the rarer sign at each
position: with unbiased signs three of them leave no trace. So each position has a secret bias that
all names share, and rare signs count more (Tardos, "Optimal probabilistic fingerprint codes", STOC
2003). The biases are those of Nuida and others, "An improvement of discrete Tardos fingerprinting
codes" (Designs, Codes and Cryptography 52, 2009), the scores those of Skoric and others (same
journal 46, 2008). The biases weaken the signal by a quarter.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.digest import digest
from tclearn.crypto.encoding import Value
from tclearn.crypto.prg import expand_seed

KEY_SIZE: Final = 32
"""Bytes of the secret key of a mark."""

ALPHA: Final = 1e-3
"""The largest probability that a search accuses an innocent recipient."""

_BIAS_COUNT: Final = 3
"""The number of distinct biases; the code is optimal for up to twice as many colluders."""
_STEPS: Final = (0.5, 0.7, 0.85, 1.0, 1.2)
"""The parameters tried in the Chernoff bound, as multiples of the optimum for normal values."""

Floats = NDArray[np.float64]


@dataclass(frozen=True, slots=True)
class Match:
    """The result of correlating a suspect's values with one recipient's secret signs."""

    name: str
    """The owner of the signs."""
    deviations: float
    """The correlation, in standard deviations of that of an unused name."""
    p_value: float
    """An upper bound on the probability that an unused name matches equally well."""


def fair_signs(key: bytes, purpose: str, *, count: int) -> Floats:
    """Derive unbiased secret signs from a key and a purpose: float64[count] of -1 and 1."""
    data = np.frombuffer(expand_seed(_seed(purpose, key), -(-count // 8)), dtype=np.uint8)
    return np.unpackbits(data, count=count).astype(np.float64) * 2 - 1


def signs(key: bytes, purpose: str, name: str, count: int) -> Floats:
    """Derive a recipient's secret signs, float64[count] of -1 and 1, with biases that all share."""
    uniform = _uniform(_seed(purpose, key, name), count)
    return np.where(uniform < _biases(key, purpose, count), 1.0, -1.0)


def match(name: str, values: Floats, key: bytes, purpose: str, searched: int = 1) -> Match:
    """Correlate a suspect's values with the secret signs of the recipient `name`.

    Args:
        values: The values to search, float64[n].
        key: The distributor's secret.
        purpose: The label for which the signs were derived.
        searched: The number of comparisons (names times positions) of which the best is taken.
    """
    bias = _biases(key, purpose, len(values))
    # The score of a sign has mean 0 and variance 1.
    plus, minus = np.sqrt((1 - bias) / bias), -np.sqrt(bias / (1 - bias))
    agreement = float(values @ np.where(signs(key, purpose, name, len(values)) > 0, plus, minus))
    length = float(np.linalg.norm(values))
    if length == 0 or agreement <= 0:
        return Match(name, agreement / length if length else 0.0, 1.0)
    deviations = agreement / length
    exponents = []
    for step in _STEPS:
        scaled = step * deviations / length * values
        log_moments = np.logaddexp(np.log(bias) + scaled * plus, np.log1p(-bias) + scaled * minus)
        exponents.append(float(log_moments.sum()) - step * deviations**2)
    return Match(name, deviations, min(1.0, searched * float(np.exp(min(exponents)))))


def significant_matches(matches: tuple[Match, ...]) -> tuple[str, ...]:
    """Return the names whose match is significant."""
    return tuple(match.name for match in matches if match.p_value < ALPHA)


@lru_cache(maxsize=8)
def _biases(key: bytes, purpose: str, count: int) -> Floats:
    """The secret probability of a positive sign per position, float64[count], for all names."""
    points, weights = np.polynomial.legendre.leggauss(_BIAS_COUNT)
    values = (points + 1) / 2
    shares = np.cumsum(weights / np.sqrt(values * (1 - values)))
    uniform = _uniform(_seed(f"{purpose}-biases", key), count)
    biases: Floats = values[np.searchsorted(shares[:-1] / shares[-1], uniform, "right")]
    biases.setflags(write=False)
    return biases


def _uniform(seed: bytes, count: int) -> Floats:
    values: Floats = np.frombuffer(expand_seed(seed, 4 * count), dtype="<u4") / 2.0**32
    return values


def _seed(purpose: str, *fields: Value) -> bytes:
    return digest(f"tclearn/{purpose}/v1", fields)
