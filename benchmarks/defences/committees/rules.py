"""Small forms of four published designs, as custom rules. They imitate only the learning."""
# ruff: noqa: A002 (`round` is the name in the manual)

from typing import Any

import numpy as np
import torch
from torch import Tensor

SEATS = 3


def _measure_accuracy(round: Any, patients: tuple[Tensor, Tensor], update: Tensor | None) -> Tensor:
    features, labels = patients
    hits: Tensor = round.predict(features, update).argmax(1) == labels
    return hits.float().mean()


def _average(updates: Tensor, is_kept: Tensor, round: Any) -> Tensor:
    weights: Tensor = round.row_counts * is_kept
    round.report(weights)
    return weights @ updates / weights.sum().clamp(min=1)


def score_bflc(updates: Tensor, patients: tuple[Tensor, Tensor], round: Any) -> Tensor:
    """The accuracy of each author's model on the scorer's patients."""
    return torch.stack([_measure_accuracy(round, patients, update) for update in updates])


def bflc(updates: Tensor, _faulty: int, round: Any, kept: int = 5) -> Tensor:
    """BFLC (Li et al., 2021): the authors with the best median score become the committee."""
    ranking = round.scores.quantile(0.5, dim=0).argsort(descending=True, stable=True)
    committee = {round.authors[row] for row in ranking[:SEATS]}
    round.invite(scorers=committee, trainers=round.hospitals.keys() - committee)
    return _average(updates, torch.bincount(ranking[:kept], minlength=len(updates)), round)


def score_cmfl(updates: Tensor, _patients: tuple[Tensor, Tensor], round: Any) -> Tensor:
    """Minus the squared distance from the scorer's own update."""
    if round.hospital not in round.authors:
        return torch.zeros(len(updates))
    return -(updates - updates[round.authors.index(round.hospital)]).square().sum(1)


def cmfl(updates: Tensor, _faulty: int, round: Any, trainers: int = 9) -> Tensor:
    """CMFL (Che et al., 2022): keep the nearer half, and elect authors at a middle distance."""
    rng = np.random.default_rng(round.seed)
    # Everybody scores in round 1 and after a lost round, so the rule then draws the committee.
    members = rng.permutation([name for name in round.scorers if name in round.authors])[:SEATS]
    others = [row for row, name in enumerate(round.authors) if name not in members]
    if not len(members) or not others:  # a leader has hidden nearly all updates
        return _average(updates, torch.ones(len(updates)), round)
    scores = round.scores[[round.scorers.index(name) for name in members]].mean(0)
    ranking = torch.tensor(others)[scores[others].argsort(descending=True, stable=True)]

    first = max(0, (len(ranking) - SEATS) // 2)
    committee = [round.authors[row] for row in ranking[first : first + SEATS]]
    rest = rng.permutation(sorted(round.hospitals.keys() - set(committee))).tolist()
    round.invite(scorers=committee, trainers=[*committee, *rest][:trainers])
    kept = ranking[: max(1, len(ranking) // 2)]
    return _average(updates, torch.bincount(kept, minlength=len(updates)), round)


def score_vbfl(updates: Tensor, patients: tuple[Tensor, Tensor], round: Any) -> Tensor:
    """Vote for an update unless it is 8 points worse than the scorer's briefly trained model."""
    features, labels = patients
    own = torch.zeros_like(round.weights)
    with torch.enable_grad():
        for _ in range(5):
            loss = round.loss(round.predict(features[::2], own.requires_grad_()), labels[::2])
            own = (own - 0.5 * torch.autograd.grad(loss, own)[0]).detach()
    accuracies = score_bflc(torch.stack([own, *updates]), (features[1::2], labels[1::2]), round)
    return torch.where(accuracies[0] - accuracies[1:] > 0.08, -1.0, 1.0)


def vbfl(updates: Tensor, _faulty: int, round: Any, strikes: int = 6) -> Tensor:
    """VBFL (Chen et al., 2021): drawn validators vote, and repeated offenders are banned."""
    state = round.state
    # Everybody scores in round 1, so the first scorers that did not train count.
    rows = [row for row, name in enumerate(round.scorers) if name not in round.authors][:SEATS]
    is_good = round.scores[rows].sign().sum(0) >= 0
    for row, name in enumerate(round.authors):
        is_good[row] &= bool(state.get(name, 0) < strikes)
        state[name] = 0 if is_good[row] else state.get(name, 0) + 1
    free = [name for name in round.hospitals if state.get(name, 0) < strikes]
    drawn = np.random.default_rng(round.seed).permutation(free).tolist()
    round.invite(scorers=drawn[:SEATS], trainers=drawn[SEATS:])
    return _average(updates, is_good, round)


def kang(updates: Tensor, _faulty: int, round: Any, least: float = 0.35) -> Tensor:
    """Kang et al. (2019): only reputable hospitals train, and harmful updates cost reputation."""
    state = round.state

    def is_reputable(name: str) -> bool:
        good, bad = 0.4 * state.get(f"good {name}", 0), 0.6 * state.get(f"bad {name}", 0)
        return bool(good >= least * (good + bad))

    accuracy_min = _measure_accuracy(round, round.global_set, None) - 0.02
    helps = score_bflc(updates, round.global_set, round) >= accuracy_min
    is_trusted = torch.tensor([is_reputable(name) for name in round.authors])
    for name, helped in zip(round.authors, helps.float(), strict=True):
        state[f"good {name}"] = 0.8 * state.get(f"good {name}", 0) + helped
        state[f"bad {name}"] = 0.8 * state.get(f"bad {name}", 0) + 1 - helped
    round.invite(trainers=filter(is_reputable, round.hospitals))
    return _average(updates, helps & is_trusted, round)
