"""Image quality: the share of the variance that is not noise.

Noise is estimated with the Laplacian method of Immerkær ("Fast noise variance estimation", Computer
Vision and Image Understanding, 1996): what varies from pixel to pixel is noise, and what varies
slowly is not.
"""

import math

import numpy as np

from .dataset import Features


def image_quality(features: Features) -> float:
    """The share of the images' variance that is not noise, 0 to 1; 0 if a value is not finite.

    Args:
        features: float32[n, side * side].
    """
    side = math.isqrt(features.shape[1])
    images = features.astype(np.float64).reshape(-1, side, side)
    if not np.isfinite(images).all():
        return 0.0
    across = images[:, :-2] - 2 * images[:, 1:-1] + images[:, 2:]
    laplacian = across[:, :, :-2] - 2 * across[:, :, 1:-1] + across[:, :, 2:]
    deviation = math.sqrt(math.pi / 2) / 6 * float(np.abs(laplacian).mean())
    variance = float(images.var(axis=0).mean())
    return max(0.0, 1 - deviation**2 / variance) if variance else 0.0
