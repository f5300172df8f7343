"""How well experts rank models when a third of them lie, on their own patients and on L.

    python -m benchmarks.defences.expert_ranking [--seeds 40]

Six experts rate five successive models of the task `low-dose`, and two of them reverse the order.
The ratings on their own patients are read from the ledger. For the comparison, each honest rating
is replaced by the score of the same model on the same hospital's L. The truth is the accuracy on
T, which no expert has seen. The measure is the share of pairs of models that the ratings order as
T does; a tie counts half, and chance gives 50 %.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from statistics import mean, median

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.digest import Digest
from tclearn.fl.data import Samples
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.format.block import decode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.notice import OpinionNotice
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.run import simulate
from tclearn.simulation.engine.directory import MemoryRun

ROUNDS = (2, 5, 8, 11, 14)
"""When the experts are asked. The first model that they rate has been trained for one round."""
LIARS = ("hospital-3", "hospital-6")
FALSE_RATINGS = ("100 %", "100 %", "50 %", "0 %", "0 %")
SETTINGS = (
    "rounds=15",
    "data={source: low-dose, redraw: true, expert_fraction: 75 %}",
    "model={kind: logistic}",
    "training={scheme: fedavg, epochs: 1, learning_rate: 0.01}",
)
Scores = Mapping[Digest, float]
"""By the tensor digest of a model."""


def notices() -> Iterator[dict[str, object]]:
    """Each hospital's opinion in each of the rounds."""
    for number, lie in zip(ROUNDS, FALSE_RATINGS, strict=True):
        for hospital in (f"hospital-{each}" for each in range(1, 7)):
            rating = {"rating": lie} if hospital in LIARS else {}
            yield {"kind": "opinion", "hospital": hospital, "from_round": number, **rating}


def concordance(by: Scores, truth: Scores) -> float:
    """The share of pairs that are ordered as in the truth; pairs that it ties are left out."""
    pairs = [(one, other) for one in truth for other in truth if truth[one] > truth[other]]
    agreement = [0.5 if by[one] == by[other] else by[one] > by[other] for one, other in pairs]
    return sum(agreement) / len(agreement) if agreement else 0.5


def played(seed: int) -> Mapping[str, float]:
    """The concordance of each source of ratings, by their median and by their mean."""
    settings = [f"seed={seed}", *SETTINGS, f"notices={json.dumps(list(notices()))}"]
    scenario, run = load("opinions", settings), MemoryRun()
    coalition = bootstrap(scenario)
    simulate(scenario, coalition, run, lambda _: None, lambda: None)
    first, spec, cohort = coalition.first_model, coalition.plan.model, coalition.cohort
    files = {first.claim.tensor_digest: first.file}

    def accuracy(model: Digest, samples: Samples) -> int:
        return evaluate(spec, from_bytes(spec, files[model]), samples, "accuracy")

    own, local = defaultdict[Digest, list[int]](list), defaultdict[Digest, list[int]](list)
    for payload in run.store("hospital-1").payloads():
        match decode_block(payload)[0].core.body:
            case ModelCandidate(model=model):
                files[model.tensors] = run.models.get(model.file)
            case OpinionNotice(expert=expert, model=name, rating=rating):
                share = cohort.shares[scenario.hospitals.index(expert)]
                own[name].append(rating)
                local[name].append(rating if expert in LIARS else accuracy(name, share.local))
            case _:
                pass
    truth = {name: accuracy(name, cohort.test_set) for name in own}
    centres: Mapping[str, Callable[[Sequence[int]], float]] = {"median": median, "mean": mean}
    return {
        f"{source}, {label}": concordance(
            {name: centre(ratings_given[name]) for name in ratings_given}, truth
        )
        for source, ratings_given in (("own patients", own), ("L", local))
        for label, centre in centres.items()
    }


def with_interval(shares: NDArray[np.float64]) -> str:
    """The mean in percent, with its 95 % bootstrap interval."""
    resampled = np.random.default_rng(0).choice(shares, (10_000, len(shares))).mean(axis=1)
    low, high = 100 * np.quantile(resampled, (0.025, 0.975))
    return f"{100 * shares.mean():.1f} ({low:.1f} to {high:.1f})"


def main() -> None:
    """Print the concordances, and the paired difference between the sources."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=40)
    runs = [played(seed) for seed in range(101, 101 + parser.parse_args().seeds)]
    shares = {name: np.array([each[name] for each in runs]) for name in runs[0]}
    shares["own patients - L, median"] = shares["own patients, median"] - shares["L, median"]
    for name, each in shares.items():
        print(f"{name:26}{with_interval(each)}")


if __name__ == "__main__":
    main()
