"""Peak memory of a run with a test set of 2,000 images of 224 x 224 x 3, and a frozen backbone.

    python -m benchmarks.performance.image_memory [--images 2000]

The backbone has the stem of a ResNet, whose activations are that network's largest, and one more
convolution. The images are noise: only memory is measured. It takes a few CPU minutes.
"""

import argparse
import json
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
from PIL import Image

from benchmarks.checkout import ROOT, tclearn

SIDE: Final = 224
MODEL: Final = """
from torch import nn

def Model(classes):
    stem = nn.Conv2d(3, 64, 7, 2, 3), nn.BatchNorm2d(64), nn.ReLU(), nn.MaxPool2d(3, 2, 1)
    rest = nn.Conv2d(64, 128, 3, 4), nn.ReLU(), nn.AdaptiveAvgPool2d(1), nn.Flatten()
    return nn.Sequential(nn.Sequential(*stem, *rest).requires_grad_(False), nn.Linear(128, classes))
"""


def write_images(folder: Path, test_count: int) -> None:
    """Write the sets train, val and test, each with a folder for both classes."""
    rng = np.random.default_rng(0)
    for name, count in {"train": 80, "val": 40, "test": test_count}.items():
        for number in range(count):
            path = folder / name / str(number % 2) / f"{number}.jpg"
            path.parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(rng.integers(0, 256, (SIDE, SIDE, 3), np.uint8)).save(path)


def main() -> None:
    """Print the peak resident memory, which includes the mapped pixels."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--images", type=int, default=2000)
    options = parser.parse_args()
    with TemporaryDirectory() as name:
        folder = Path(name)
        write_images(folder / "images", options.images)
        scenario = {
            "scenario": "image-memory",
            "hospitals": 4,
            "rounds": 1,
            "data": {"source": "images/", "patient": "each-row"},
            "model": {"kind": "model.py"},
            "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
            "validation": {"batch_size": 8},
        }
        (folder / "model.py").write_text(MODEL)
        (folder / "run.yaml").write_text(json.dumps(scenario))
        usage = tclearn(ROOT, "run", folder / "run.yaml", "--allow-code", "--json")
    print(f"{options.images} test images: {usage.peak_mb:.0f} MB, {usage.cpu_s:.0f} CPU s")


if __name__ == "__main__":
    main()
