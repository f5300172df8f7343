"""What gradient inversion reveals of patients, compared with the mean of their class.

    python -m benchmarks.privacy.inversion

The data and the model are those of ZKFL-PQ. Numbers are correlations of a patient's 784 values with
the nearest row that an update reveals (`fl.privacy.inversion`), averaged over all patients.
The last column is the AUC with which the span of the same sum tells them from untrained patients.
"""

from collections.abc import Sequence

import numpy as np
import torch

from tclearn.fl.data import Samples, zkfl_pq
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights
from tclearn.fl.privacy.inversion import (
    class_mean_correlation,
    normal_interval,
    reconstruct_inputs,
    reconstruction_correlation,
)
from tclearn.fl.privacy.membership_auc import ScoredRecords, estimate_membership
from tclearn.fl.privacy.membership_scores import score_by_span
from tclearn.fl.training.kernel import stack_samples, train_slices
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec

SPEC = ModelSpec("mlp", 784, 4, (128, 64), "he")
HOSPITALS = 10


def updates(sets: Sequence[Samples], training: TrainingSpec) -> torch.Tensor:
    """What hospitals hand in in the first round, float32[n, n_params]."""
    base = flatten(initial_weights(SPEC, 1)).expand(len(sets), -1)
    keys = np.arange(len(sets), dtype=np.uint64)
    return train_slices(SPEC, base, stack_samples(SPEC, sets), keys, training) - base


def recognise(total: torch.Tensor, public: Samples, trained: Samples, unseen: Samples) -> str:
    """The AUC of membership inference on a sum, with its 95 % interval."""
    sets = trained, unseen
    scores = score_by_span(SPEC, "layers.00.weight", [total], public, sets)
    members, others = (
        ScoredRecords(score[None].numpy(), samples.labels, np.arange(len(samples)))
        for score, samples in zip(scores, sets, strict=True)
    )
    membership = estimate_membership([(members, others)])
    return "-" if membership is None else "{:.2f} ({:.2f} to {:.2f})".format(*membership.auc)


def main() -> None:
    """Print the table."""
    pin()
    data = zkfl_pq()
    features = data.measurements.astype(np.float32)
    public = Samples(features[800:], data.labels[800:])
    unseen = Samples(features[640:800], data.labels[640:800])
    print("patients | one epoch | 3 epochs | sum of 10 | class mean | sum - class mean | AUC")
    for count in (1, 4, 16, 64):
        starts = range(0, HOSPITALS * count, count)
        rows = [slice(start, start + count) for start in starts]
        sets = [Samples(features[each], data.labels[each]) for each in rows]
        one, three = (updates(sets, TrainingSpec(epochs, 32, 0.01)) for epochs in (1, 3))
        shown = [
            torch.cat(
                [
                    reconstruction_correlation(SPEC, reconstruct_inputs(SPEC, update), own)
                    for update, own in pairs
                ]
            )
            for pairs in (
                zip(one, sets, strict=True),
                zip(three, sets, strict=True),
                ((one.sum(0), own) for own in sets),
            )
        ]
        shown.append(torch.cat([class_mean_correlation(SPEC, public, own) for own in sets]))
        gain = "{:+.3f} ({:+.3f} to {:+.3f})".format(*normal_interval(shown[2] - shown[3]))
        trained = Samples(features[: HOSPITALS * count], data.labels[: HOSPITALS * count])
        auc = recognise(one.sum(0), public, trained, unseen)
        print(count, *(f"{each.mean():.3f}" for each in shown), gain, auc, sep=" | ")


if __name__ == "__main__":
    main()
