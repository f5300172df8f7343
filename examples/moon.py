"""MOON (Li, He and Song, "Model-contrastive federated learning", 2021), without a projection head.

It draws a hospital's features towards those of the coalition's model, and away from those of its
own last model, which it keeps in `round.state`.
"""

from copy import deepcopy

import torch
from torch import nn
from torch.nn.functional import cosine_similarity

WEIGHT = 1.0
TEMPERATURE = 0.5


class Model(nn.Sequential):
    """A body that gives features, and a head."""

    def __init__(self, inputs, classes):
        super().__init__(nn.Sequential(nn.Linear(inputs, 16), nn.Tanh()), nn.Linear(16, classes))


def train(model, round):
    """Train one round, and remember the body for the next."""
    body, head = model
    shared = deepcopy(body).requires_grad_(False)
    previous = deepcopy(shared)
    if round.state:
        previous.load_state_dict(round.state)
    optimizer = torch.optim.SGD(model.parameters(), round.learning_rate)
    for inputs, targets in round.batches():
        features = body(inputs)
        likeness = [cosine_similarity(features, each(inputs)) for each in (shared, previous)]
        contrast = -(torch.stack(likeness) / TEMPERATURE).log_softmax(0)[0].mean()
        optimizer.zero_grad()
        (round.loss(head(features), targets) + WEIGHT * contrast).backward()
        optimizer.step()
    round.state.update(body.state_dict())
