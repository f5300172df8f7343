"""FLDetector (Zhang, Cao, Jia and Gong, 2022) before the median, and its rates of detection.

An honest update changes from round to round about as the Hessian predicts. The rule scores each
hospital by its distance from that prediction. Once the scores form two clusters, it excludes the
higher one, and trains again from the first model. Every hospital must send an update in each round.
"""

import torch


def combine(updates, faulty, round, window=5, start=12):
    """Return the median of the hospitals that are not flagged, and look for attackers."""
    state = round.state
    state.setdefault("first_model", round.weights)
    flagged = state.setdefault("flagged", torch.zeros(len(updates))).bool()
    step = updates[~flagged].quantile(0.5, dim=0)
    if not flagged.any():
        _score(state, updates, step, window)
        if round.number >= start and "scores" in state:
            flagged = _find_outliers(state["scores"].mean(0), round.seed)
            state["flagged"] = flagged.float()
        if flagged.any():
            step = state["first_model"] - round.weights
    round.report(~flagged)
    return step


def measure(round):
    """The shares of the attackers and of the honest hospitals that the rule has flagged."""
    if "flagged" not in round.state:  # this cell has another rule
        return {}
    attacks = torch.tensor([author in round.attackers for author in round.authors])
    flagged = round.state["flagged"]
    return {
        "attackers_flagged_rate": flagged[attacks].mean() if attacks.any() else None,
        "honest_flagged_rate": None if attacks.all() else flagged[~attacks].mean(),
    }


def _score(state, updates, step, window):
    """Add this round's distances from the predicted updates to the last `window` ones."""

    def append(key, row):
        state[key] = torch.stack([*state.get(key, ()), row][-window:])

    if len(state.get("steps", ())) == window:
        # An update is minus a gradient, so it falls by the Hessian times the model's step.
        fall = _multiply_by_hessian(state["steps"], state["changes"], state["last_step"])
        distances = (updates - state["last_updates"] + fall).norm(dim=1)
        append("scores", distances / distances.sum())
    if "last_step" in state:
        append("steps", state["last_step"])
        append("changes", state["last_step"] - step)
    state.update(last_updates=updates, last_step=step)


def _multiply_by_hessian(steps, changes, vector):
    """Use the compact form of L-BFGS (Byrd, Nocedal and Schnabel, 1994)."""
    steps, changes, vector = steps.double(), changes.double(), vector.double()
    products = steps @ changes.T
    scale = products[-1, -1] / steps[-1].square().sum()
    upper = torch.hstack([scale * steps @ steps.T, products.tril(-1)])
    lower = torch.hstack([products.tril(-1).T, -products.diag().diag()])
    basis = torch.vstack([scale * steps, changes])
    inverse = torch.linalg.pinv(torch.vstack([upper, lower]))
    return (scale * vector - basis.T @ (inverse @ (basis @ vector))).float()


def _find_outliers(scores, seed, draws=10):
    """Mark the higher of two clusters, unless the gap statistic prefers one cluster."""
    uniform = torch.rand(draws, len(scores), generator=torch.Generator().manual_seed(seed))
    by_chance = torch.stack([_cluster(sample)[0] for sample in uniform])
    spreads, border = _cluster(scores / (scores.max() - scores.min()))
    one, two = by_chance.mean(0) - spreads
    error = by_chance[:, 1].std(correction=0) * (1 + 1 / draws) ** 0.5
    return (scores >= scores.sort().values[border]) & (one < two - error)


def _cluster(values):
    """The log of the spread in one and in two clusters, and where the second begins if sorted."""
    values = values.sort().values

    def spread(*clusters):
        return sum((cluster - cluster.mean()).square().sum() for cluster in clusters)

    border = min(range(1, len(values)), key=lambda at: spread(values[:at], values[at:]))
    return torch.stack([spread(values), spread(values[:border], values[border:])]).log(), border
