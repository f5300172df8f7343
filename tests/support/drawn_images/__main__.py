"""Judges drawn sets: `python -m tests.support.drawn_images lesions|densities SEED ...`."""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import torch

from .drawing import draw_densities, draw_lesions
from .judging import judge

KINDS = {"lesions": draw_lesions, "densities": draw_densities}


def main(kind: str, seeds: list[int]) -> None:
    """Print a line for each set, with the coalition's lead over the reference."""
    torch.set_num_threads(1)
    for seed in seeds:
        with TemporaryDirectory() as folder:
            gap, figures = judge(KINDS[kind](seed), Path(folder))
        sys.stdout.write(f"{seed:6} {-gap:+5.1f} {figures}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main(sys.argv[1], [*map(int, sys.argv[2:])])
