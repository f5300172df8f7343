"""Four published defences as custom rules, used as in `rules: [defences.py:foolsgold]`.

They show the interface, and are no advice: `opposite-noise` breaks FoolsGold, for example.
"""

import torch
from torch.nn.functional import normalize


def foolsgold(updates, faulty, round, confidence=1.0, memory=1.0):
    """Distrust authors whose summed updates look alike (Fung, Yoon and Beschastnikh, 2020).

    All parameters of the model count alike, and the weighted sum is divided by n.
    """
    for author, update in zip(round.authors, updates, strict=True):
        round.state[author] = memory * round.state.get(author, 0) + update
    histories = normalize(torch.stack([round.state[author] for author in round.authors]).double())
    likeness = (histories @ histories.T).fill_diagonal_(0)
    nearest = likeness.amax(1).clamp(min=1e-30)
    pardoned = likeness * (nearest[:, None] / nearest).clamp(max=1)
    trust = (1 - pardoned.amax(1)).clamp(0, 1)
    trust = trust / trust.max().clamp(min=1e-30)
    weights = (confidence * (trust.logit() + 0.5)).clamp(0, 1).float()
    round.report(weights)
    return weights @ updates / len(updates)


def centred_clipping(updates, faulty, round, radius=1.0, iterations=1):
    """Move from the last step towards each update, but not far (Karimireddy et al., 2021)."""
    centre = round.state.get("centre", torch.zeros(updates.shape[1]))
    for _ in range(iterations):
        offsets = updates - centre
        factors = (radius / offsets.norm(dim=1, keepdim=True)).clamp(max=1)
        centre = centre + (factors * offsets).mean(0)
    round.state["centre"] = centre
    return centre


def zeno(updates, faulty, round, penalty=0.001, rows=64):
    """Average the n - f updates that most lower the loss on a sample of G (Xie et al., 2019)."""
    features, targets = round.global_set
    rng = torch.Generator().manual_seed(round.seed)
    drawn = torch.randperm(len(targets), generator=rng)[:rows]
    outputs = [round.predict(features[drawn], update) for update in updates]
    losses = torch.stack([round.loss(output, targets[drawn]) for output in outputs])
    costs = losses + penalty * updates.square().sum(1)
    kept = costs.argsort(stable=True)[: max(1, len(updates) - faulty)]
    round.report(torch.bincount(kept, minlength=len(updates)))
    return updates[kept].mean(0)


def flame(updates, faulty, round, noise=0.001):
    """Keep the first majority of like models, clip, and add noise (after Nguyen et al., 2022).

    Single linkage stands in for HDBSCAN. All hospitals know the noise, so it gives no privacy.
    """
    models = normalize((round.weights + updates).double())
    distances = 1 - models @ models.T
    count = len(updates)
    groups = torch.arange(count)
    for pair in distances.flatten().argsort(stable=True).tolist():
        one, other = (int(groups[row]) for row in divmod(pair, count))
        groups[groups == other] = one
        kept = groups == one
        if 2 * kept.sum() > count:
            break
    lengths = updates.double().norm(dim=1, keepdim=True).clamp(min=1e-30)
    radius = lengths.quantile(0.5)
    step = (updates * (radius / lengths).clamp(max=1))[kept].mean(0)
    round.report(kept)
    rng = torch.Generator().manual_seed(round.seed)
    return step + noise * radius * torch.randn(len(step), generator=rng)
