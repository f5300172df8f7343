"""How near the difference of two sums of hidden updates comes to a single update.

    python -m benchmarks.privacy.sum_differences

Five hospitals learn together. One of them has a part in one sum, and none in another. How like its
update is to the difference is a cosine: 1 is the same but for its length. The mean over all five:

    whole     the first sum alone
    again     less a sum of the same model and records, in other batches
    drawn     less a sum of the same model, of half of the records, by lot: after a round that came
              to nothing
    next      less the sum of the next model
"""

import sys
from collections.abc import Mapping
from statistics import fmean
from typing import Final

import torch

from tclearn.fl.models.model_files import from_bytes, to_bytes
from tclearn.fl.update import apply
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.validation.validator import FIRST_THRESHOLD
from tclearn.simulation.coalition.provisioning import make_batch_training

ROUNDS: Final = (1, 2, 4, 8)
"""The numbers of rounds that the table shows."""
_AGAIN: Final = 1000
"""Slots later, another lot."""

Deltas = Mapping[str, torch.Tensor]
"""By hospital, its update."""


def likeness(first: Deltas, second: Deltas | None = None) -> float:
    """Mean cosine of an update and a sum with it, less another sum without it."""
    found_all = []
    for missing, sought in first.items():
        difference = torch.stack(list(first.values())).sum(0)
        if second is not None:
            others = [each for who, each in second.items() if who != missing]
            difference -= torch.stack(others).sum(0)
        found_all.append(float(torch.cosine_similarity(difference, sought, dim=0)))
    return fmean(found_all)


def main() -> None:
    """Print the table."""
    scenario = load("masked-round", ["hospitals=5", f"rounds={ROUNDS[-1]}"])
    coalition = bootstrap(scenario)
    batch, model = make_batch_training(scenario, coalition), coalition.plan.model
    base = coalition.first_model.file

    def learned(slot: int, *, drawn: bool = False) -> Deltas:
        return {
            each: batch.begin(each, slot, base, FIRST_THRESHOLD, on_random_half=drawn)
            .result()
            .delta.to_tensor()
            for each in scenario.instances
        }

    sys.stdout.write("round | whole | again | drawn | next\n")
    first = learned(1)
    for number in range(1, ROUNDS[-1] + 1):
        again, drawn = learned(number + _AGAIN), learned(number + _AGAIN, drawn=True)
        mean = torch.stack(list(first.values())).mean(0)
        base = to_bytes(apply(model, from_bytes(model, base), mean))
        after = learned(number + 1)
        if number in ROUNDS:
            row = likeness(first), *(likeness(first, each) for each in (again, drawn, after))
            sys.stdout.write(f"{number} | {' | '.join(f'{each:.2f}' for each in row)}\n")
        first = after


if __name__ == "__main__":
    main()
