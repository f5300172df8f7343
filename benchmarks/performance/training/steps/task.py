"""The round that tclearn and ByzFL carry out, and how a process times it on request."""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from time import process_time
from typing import Final

import numpy as np
from numpy.typing import ArrayLike

CLIENTS: Final = 17
ATTACKERS: Final = 4
ROWS: Final = 17_000
BATCH_SIZE: Final = 25
LEARNING_RATE: Final = 0.1
MOMENTUM: Final = 0.9
RADIUS: Final = 0.5
"""The radius of centred clipping, for gradients."""
DEVIATIONS: Final = 1.5
"""The strength of ALIE."""
IMAGES: Final = "images.npz"

Round = Callable[[], object]
"""Carries out the next round."""


def write_images(folder: Path) -> None:
    """Write noisy patterns on a black border, in the size of MNIST's images."""
    rng = np.random.default_rng(0)
    patterns = (rng.random((10, 5, 5)) < 0.4).repeat(4, 1).repeat(4, 2)
    arrays: dict[str, ArrayLike] = {}
    for part, count in (("train", ROWS), ("val", 100), ("test", 100)):
        labels = rng.integers(10, size=count)
        flips = (rng.random((count, 10, 10)) < 0.3).repeat(2, 1).repeat(2, 2)
        images = (patterns[labels] ^ flips) * rng.integers(256, size=flips.shape, dtype=np.uint8)
        arrays[f"{part}_images"] = np.pad(images, ((0, 0), (4, 4), (4, 4)))
        arrays[f"{part}_labels"] = labels
    np.savez(folder / IMAGES, allow_pickle=False, **arrays)


def serve(start: Callable[..., Round]) -> None:
    """Answer each line of stdin with the CPU seconds per round.

    A line has a number of rounds and the arguments of `start`. Equal ones continue the training.
    """
    started = None
    for round_count, *arguments in map(json.loads, sys.stdin):
        if arguments != started:
            play_round = start(*arguments)
            started = arguments
        begun_s = process_time()
        for _ in range(round_count):
            play_round()
        print((process_time() - begun_s) / round_count, flush=True)
