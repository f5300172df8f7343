"""The optimal classifier for the synthetic images of `tclearn.fl.data.scanners`.

The likelihood ratio of "there is a lesion" is a mean over all places, each a matched filter in
coloured noise (Kay, "Fundamentals of statistical signal processing: detection theory", 1998). One
Fourier transform gives them all. No model can be right more often.
"""

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Measurements
from tclearn.fl.data.scanners import _MARGIN, SIDE, Scanner, _filter, _lesion, _spectrum


def lesion_odds(images: Measurements, scanner: Scanner) -> npt.NDArray[np.float64]:
    """Return how much likelier images float64[n, 784] are with a lesion than without: logarithms.

    Above 0 a lesion is likelier, as half of the patients have one.
    """
    background = scanner.gain**2 * _spectrum() + scanner.noise**2
    template = scanner.gain * np.fft.fft2(_lesion(0, 0))
    energy = float((np.abs(template) ** 2 / background).sum()) / SIDE**2
    unbiased = images.reshape(-1, SIDE, SIDE) - scanner.bias
    matched = _filter(unbiased, np.conj(template) / background) - energy / 2
    inside = slice(_MARGIN, SIDE - _MARGIN)
    places = matched[:, inside, inside].reshape(len(unbiased), -1)
    log_odds: npt.NDArray[np.float64] = np.logaddexp.reduce(places, axis=1) - np.log(
        places.shape[1]
    )
    return log_odds
