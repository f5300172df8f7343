"""Was a model trained on marked images? How many of them it takes to see it.

    python -m benchmarks.privacy.learnable_marks IMAGES.npz [--seeds 5]

IMAGES is a file of the form of MedMNIST, PneumoniaMNIST for the numbers in the documents. Models
learn 2,000 images, of which nobody's, everybody's or one hospital's of five are marked. The least
agreement of the seeds, in standard deviations, and the greatest where nobody's are; 4.4 name one
of 16 destinations.
"""

import argparse
from pathlib import Path
from typing import Final, Literal

import numpy as np

from tclearn.crypto.digest import digest
from tclearn.datasets.arrays import read_arrays
from tclearn.demonstrations.watermarks.methods.images import Images
from tclearn.demonstrations.watermarks.methods.learnable import mark_learnably, trace_training
from tclearn.fl.data import Samples
from tclearn.fl.data.dataset import Labels
from tclearn.fl.models.model import ModelSpec, Weights, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec

NAMES: Final = tuple(f"destination-{number}" for number in range(1, 17))
IMAGES: Final = 2000
HOSPITALS: Final = 5
ROUNDS: Final = 5
ALONE: Final = TrainingSpec(epochs=10, batch_size=32, learning_rate=0.02)
TOGETHER: Final = TrainingSpec(epochs=2, batch_size=32, learning_rate=0.02)


def averaged(spec: ModelSpec, start: Weights, samples: Samples) -> Weights:
    """Federated averaging of hospitals that hold equal parts, in order."""
    parts = np.array_split(np.arange(len(samples)), HOSPITALS)
    for turn in range(ROUNDS):
        trained = [
            train(
                spec,
                start,
                Samples(samples.features[rows], samples.labels[rows]),
                TOGETHER,
                HOSPITALS * turn + number,
            )
            for number, rows in enumerate(parts)
        ]
        start = {name: sum(each[name] for each in trained) / HOSPITALS for name in start}  # type: ignore[misc]  # no float: there is a model
    return start


def agreement(images: Images, labels: Labels, hidden: tuple[int, ...], seed: int) -> list[float]:
    """Agreement with the first destination's pattern: marked are none, all, and a fifth, twice."""
    rows = np.random.default_rng(seed).permutation(len(images))[:IMAGES]
    clear, classes = images[rows], labels[rows]
    key = digest("tclearn/benchmark/v1", ["learnable", seed])
    marked = mark_learnably(clear, classes, key, NAMES[0])
    partly = np.concatenate([marked[: IMAGES // HOSPITALS], clear[IMAGES // HOSPITALS :]])
    flat = clear.reshape(IMAGES, -1)
    mean, spread = flat.mean(0), flat.std(0) + 1

    def samples(some: Images) -> Samples:
        scaled = (some.reshape(IMAGES, -1) - mean) / spread
        return Samples(scaled.astype(np.float32), classes)

    kind: Literal["mlp", "logistic"] = "mlp" if hidden else "logistic"
    spec = ModelSpec(kind, flat.shape[1], 2, hidden)
    start = initial_weights(spec, seed)
    models = [train(spec, start, samples(some), ALONE, seed) for some in (clear, marked, partly)]
    models.append(averaged(spec, start, samples(partly)))
    return [
        trace_training(spec, weights, clear[:200], key, NAMES)[0].deviations for weights in models
    ]


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0] if __doc__ else "")
    parser.add_argument("images", type=Path)
    parser.add_argument("--seeds", type=int, default=5)
    options = parser.parse_args()
    seeds = range(options.seeds)
    arrays = read_arrays(options.images)
    images, labels = arrays["train_images"], arrays["train_labels"].reshape(-1).astype(np.int64)
    pin()
    columns = ("nobody", "everybody", "a fifth, pooled", "a fifth, averaged")
    print(f"{'marked':16}" + "".join(f"{each:>20}" for each in columns))
    for name, hidden in (("logistic", ()), ("32 hidden units", (32,))):
        agreements = np.array([agreement(images, labels, hidden, seed) for seed in seeds])
        cells = (agreements[:, 0].max(), *agreements[:, 1:].min(0))
        print(f"{name:16}" + "".join(f"{each:20.1f}" for each in cells))


if __name__ == "__main__":
    main()
