"""Marks in images and tables against what leaks go through, and false alarms on real images.

    python -m benchmarks.privacy.data_marks IMAGES.npz [--batches 5] [--names 20000]
        [--figures FOLDER]

IMAGES is a file of the form of MedMNIST, PneumoniaMNIST for the figures in the documents. Needs
Pillow for JPEG. Every number is the least of the batches; 4.4 deviations name a destination.
"""

import argparse
import io
import math
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import numpy as np
from PIL import Image
from scipy.fft import dctn, idctn
from scipy.special import ndtri

from tclearn.crypto.digest import digest
from tclearn.datasets.arrays import read_arrays
from tclearn.demonstrations.watermarks.methods.images import Images, mark_images, trace_images
from tclearn.demonstrations.watermarks.methods.signs import ALPHA, Floats
from tclearn.demonstrations.watermarks.methods.tables import mark_table, trace_table
from tclearn.fl.data import Samples, breast_cancer
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.reports.charts.chart import ChartAxis, Line, LineChart
from tclearn.reports.charts.palette import SERIES
from tclearn.reports.drawing import write_figures

from .mixtures import MIXTURES

KEY: Final = digest("tclearn/benchmark/v1", "data-marks")
NAMES: Final = tuple(f"destination-{number}" for number in range(1, 17))
BATCH: Final = 100
QUALITIES: Final = (95, 90, 80, 70, 60, 50, 30)
COLLUDERS: Final = (1, 2, 3, 5, 8, 10)
TRAINING: Final = TrainingSpec(10, 32, 0.05)


def jpeg(images: Images, quality: int) -> Images:
    """Save and load each image."""
    compressed: list[Images] = []
    for each in images:
        stream = io.BytesIO()
        Image.fromarray(each).save(stream, "JPEG", quality=quality)
        compressed.append(np.asarray(Image.open(stream)))
    return np.stack(compressed)


def noisy(images: Images, deviation: float, seed: int) -> Images:
    """Add noise to every pixel."""
    rng = np.random.default_rng(seed)
    changed = images + rng.normal(0, deviation, images.shape)
    return np.clip(np.rint(changed), 0, 255).astype(np.uint8)


def left(images: Images, size: tuple[int, int] | None = None) -> float:
    """The agreement of the one whose copies these are."""
    return trace_images(images, KEY, NAMES, size)[0].deviations


def lowest_z_score(images: Images, count: int) -> float:
    """The most that any of so many shows, with the mixture of their copies that hides them best.

    They mix pixels, or the frequencies in which they know that the patterns stand.
    """
    copies = [mark_images(images, KEY, name).astype(np.float64) for name in NAMES[:count]]
    waves = np.stack([dctn(each, axes=(1, 2), norm="ortho") for each in copies])
    z_scores = []
    for mixture in MIXTURES.values():
        for mixed in (mixture(np.stack(copies)), idctn(mixture(waves), axes=(1, 2), norm="ortho")):
            leaked = np.clip(np.rint(mixed), 0, 255).astype(np.uint8)
            z_scores.append(
                max(each.deviations for each in trace_images(leaked, KEY, NAMES)[:count])
            )
    return min(z_scores)


def image_row(images: Images, seed: int) -> dict[str, float]:
    """What is left of a mark after each attack on a batch."""
    marked = mark_images(images, KEY, NAMES[0])
    change = float(np.square(marked.astype(float) - images).mean())
    side = images.shape[1]
    crop_side = round(0.9 * side)
    return {
        "PSNR, dB": 10 * np.log10(255**2 / change),
        "as handed out": left(marked),
        "10 of the images": left(marked[:10]),
        "1 image": left(marked[:1]),
        "noise of 10 grey levels": left(noisy(marked, 10, seed)),
        "cut to 90 % of each side": left(
            marked[:, 1 : 1 + crop_side, 2 : 2 + crop_side], (side, side)
        ),
        **{f"JPEG {quality}": left(jpeg(marked, quality)) for quality in QUALITIES},
        **{f"{count} mixed": lowest_z_score(images, count) for count in COLLUDERS},
    }


def table_row(seed: int) -> dict[str, float]:
    """What is left of a mark after each attack on rows of the Wisconsin diagnostic data."""
    table = breast_cancer().measurements
    rng = np.random.default_rng(seed)
    rows = rng.choice(len(table), BATCH, replace=False)
    digits = np.full(table.shape[1], 6)
    copies = [mark_table(table, digits, KEY, name) for name in NAMES[:10]]

    def left(suspect: Floats) -> float:
        return trace_table(table, suspect, KEY, NAMES)[0].deviations

    def least(count: int) -> float:
        z_scores = []
        for mixture in MIXTURES.values():
            matches = trace_table(table, mixture(np.stack(copies[:count]))[rows], KEY, NAMES)
            z_scores.append(max(each.deviations for each in matches[:count]))
        return min(z_scores)

    noise = rng.normal(size=table.shape) * table.std(0)
    few = copies[0][rows]
    few[:, 5:] = np.nan
    return {
        "100 rows": left(copies[0][rows]),
        "10 rows": left(copies[0][rows[:10]]),
        "5 of 30 columns": left(few),
        "noise of 0.1 deviations": left((copies[0] + 0.1 * noise)[rows]),
        "noise of 0.3 deviations": left((copies[0] + 0.3 * noise)[rows]),
        **{f"{count} mixed": least(count) for count in COLLUDERS[1:]},
    }


def false_alarms(images: Images, name_count: int) -> dict[str, float]:
    """How often unused names pass a level, over what the level says."""
    names = [f"unused-{number}" for number in range(name_count)]
    z_scores = np.array([each.deviations for each in trace_images(images, KEY, names)])
    levels = (0.05, 0.01, 0.001)
    return {f"{level:g}": float((z_scores > -ndtri(level)).mean() / level) for level in levels}


def accuracies(arrays: dict[str, Images]) -> tuple[float, float]:
    """Accuracy on the test images after training on the originals, and on a marked copy."""
    test = _samples(arrays["test_images"], arrays["test_labels"])
    spec = ModelSpec("mlp", test.features.shape[1], 2, (32,))
    percentages = []
    for images in (arrays["train_images"], mark_images(arrays["train_images"], KEY, NAMES[0])):
        samples = _samples(images, arrays["train_labels"])
        scores = [
            evaluate(
                spec,
                train(spec, initial_weights(spec, seed), samples, TRAINING, seed),
                test,
                "accuracy",
            )
            for seed in range(3)
        ]
        percentages.append(sum(scores) / len(scores) / 1e4)
    return percentages[0], percentages[1]


def _samples(images: Images, labels: Images) -> Samples:
    flat = (images.reshape(len(images), -1) / 255).astype(np.float32)
    return Samples(flat, labels.reshape(-1).astype(np.int64))


def least(rows: Sequence[dict[str, float]]) -> dict[str, float]:
    """The worst of several batches."""
    return {name: min(row[name] for row in rows) for name in rows[0]}


def curve(row: dict[str, float], batch_count: int) -> LineChart:
    """Agreement by the quality of JPEG."""
    needed = math.sqrt(2 * math.log(len(NAMES) / ALPHA))
    return LineChart(
        "image-mark-jpeg",
        "A mark in 100 images after JPEG compression",
        f"Agreement with the signs of the destination; the least of {batch_count} batches.",
        ChartAxis("JPEG quality", whole=True),
        ChartAxis("standard deviations", low=0),
        (
            Line("mark", QUALITIES, tuple(row[f"JPEG {each}"] for each in QUALITIES), SERIES[0]),
            Line("needed to name", QUALITIES, (needed,) * len(QUALITIES), "neutral", "theory"),
        ),
    )


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0] if __doc__ else "")
    parser.add_argument("images", type=Path)
    parser.add_argument("--batches", type=int, default=5)
    parser.add_argument("--names", type=int, default=20_000, help="tried for false alarms")
    parser.add_argument("--figures", type=Path)
    options = parser.parse_args()
    pin()
    began = time.process_time()
    arrays = read_arrays(options.images)
    rng = np.random.default_rng(0)
    images = arrays["train_images"]
    batches = [
        images[rng.choice(len(images), BATCH, replace=False)] for _ in range(options.batches)
    ]
    lowest = least([image_row(batch, seed) for seed, batch in enumerate(batches)])
    for title, rows in (
        (f"images, batches of {BATCH}", lowest),
        ("tables", least([table_row(seed) for seed in range(options.batches)])),
        (
            f"false alarms of {options.names:,} over the nominal rate",
            false_alarms(batches[0], options.names),
        ),
    ):
        print(f"\n{title}")
        for name, value in rows.items():
            print(f"  {name:28}{value:8.1f}" if value > 3 else f"  {name:28}{value:8.2f}")
    clear, marked = accuracies(arrays)
    print(f"\naccuracy of a perceptron: {clear:.1f} %, {marked:.1f} % on marked images")
    print(f"{time.process_time() - began:.0f} CPU seconds")
    if options.figures is not None:
        write_figures([curve(lowest, options.batches)], options.figures, "svg")


if __name__ == "__main__":
    main()
