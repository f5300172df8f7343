"""Personalised layers (FedPer: Arivazhagan et al., 2019), scored on each site's test patients.

Hospitals train the body of the network together. Each keeps its own head in `round.state`.
"""

from copy import deepcopy

import torch
from torch import nn


class Model(nn.Sequential):
    """A body that gives features, and a head."""

    def __init__(self, inputs, classes):
        body = nn.Sequential(nn.Flatten(), nn.Linear(inputs, 16), nn.Tanh())
        super().__init__(body, nn.Linear(16, classes))


def train(model, round):
    """Train with the hospital's own head, and send no change to the shared one."""
    _, head = model
    shared = deepcopy(head.state_dict())
    head.load_state_dict(round.state or shared)
    optimizer = torch.optim.SGD(model.parameters(), round.learning_rate)
    for inputs, targets in round.batches():
        optimizer.zero_grad()
        round.loss(model(inputs), targets).backward()
        optimizer.step()
    round.state.update(deepcopy(head.state_dict()))
    head.load_state_dict(shared)


def measure(round):
    """The accuracy at each site, with its hospital's own head if it has one, and their mean."""
    features, labels = round.test_set
    accuracies = {}
    for hospital, state in round.loop_states.items():
        model, site = round.model, round.site_of[hospital]
        if state:
            model[1].load_state_dict(state)
        rows = round.test_sites[site]
        is_right = model(features[rows]).argmax(1) == labels[rows]
        accuracies[f"accuracy.{site}"] = is_right.double().mean()
    return {"mean_accuracy": sum(accuracies.values()) / len(accuracies), **accuracies}
