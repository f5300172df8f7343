"""A defence against backdoors: every hospital trains one member of an ensemble.

The ensemble scores each class by the median of its members' log-probabilities. A member learns only
from its hospital's patients and from the shared validation set G. `ensemble.yaml` uses all parts of
this file: the model, the training loop, the aggregation rule, and the worst attack on them.

The guarantee
    Assume that G is clean, that the attackers cannot form a quorum on their own, and that fewer
    than half of the members have ever belonged to an attacker. ("Ever", because a member can stay
    poisoned long after the attack has ended.) Then, for any input, each class's score lies between
    the scores that two honest members give it.
    So if more than half of all members are honest and each give the same class a probability above
    one half, that class is the ensemble's most likely one, whatever the attackers do.

What is not guaranteed
    There is no bound on the attack success rate or on the accuracy. Attackers may decide every
    other input, and may use a trigger that already misleads honest members. They can also keep
    honest members undertrained, by omitting updates when they lead a round, or by blocking rounds.
    Answers at a run's cut-off are not covered, because the attackers influence where it lies.

The costs
    - No member sees the patients of another hospital. On non-IID data with a small G, the ensemble
      was therefore up to two points less accurate than a shared model in the manual's benchmark,
      and up to five points when both were attacked.
    - Secure aggregation is impossible, since the rule needs each update and its author. The model
      reveals what each hospital has learnt, and grows with the number of hospitals.
    - The checks of scores must be off (`validation.checks: []`). Attackers could otherwise lower
      the score just enough to have every round rejected.
"""

from collections import OrderedDict
from itertools import chain

import torch
from torch import nn

HOSPITALS = [f"hospital-{number}" for number in range(1, 8)]
"""The owner of each member. List your own hospitals here, including any that will join later.

Remove the others: a member without a hospital is never trained, but still counts in the median.
"""

STEPS_ON_G = 3
"""The steps that a member takes on all of G, at the end of each round."""

STEP_MAX = 1e4
"""The most that a weight may change in a round. Overflow would get the whole model rejected."""

TARGET = 0
"""The index of the class at which the `insist` attack aims: here `benign`."""


def find_member(hospital):
    """Return the index of a hospital's member."""
    if hospital not in HOSPITALS:
        raise ValueError(f"'{hospital}' has no member in the ensemble; add it to HOSPITALS")
    return HOSPITALS.index(hospital)


def by_member(weights):
    """View the flat weights of a model or an update as a matrix with a row for each member."""
    return weights.view(len(HOSPITALS), -1)


def make_member(inputs, classes, hidden):
    """Return a logistic model, or a network with one hidden layer of this width."""
    layers = [nn.Linear(inputs, hidden), nn.ReLU()] if hidden else []
    features = nn.Sequential(nn.Flatten(), *layers)
    classifier = nn.Linear(hidden or inputs, classes)
    return nn.Sequential(OrderedDict(features=features, classifier=classifier))


class Model(nn.Module):
    """The ensemble."""

    def __init__(self, inputs, classes, hidden=0):
        super().__init__()
        # Flat weights are sorted by name, so the leading zeros keep the members in order.
        names = [f"{index:04}" for index in range(len(HOSPITALS))]
        self.members = nn.ModuleDict({name: make_member(inputs, classes, hidden) for name in names})

    def forward(self, inputs):
        """Return the median of the members' log-probabilities for each input and class."""
        scores = torch.stack([member(inputs).log_softmax(1) for member in self.members.values()])
        # A single NaN from an attacker's member would make the median NaN.
        return scores.nan_to_num().median(0).values


def train(model, round):
    """Train the hospital's own member, first on its patients and then on G."""
    members = list(model.members.values())
    if round.hospital == "baseline":
        # A baseline is a single model without extra data, so all members become copies of it.
        descend(members[0], round.batches(), round)
        for member in members[1:]:
            member.load_state_dict(members[0].state_dict())
    else:
        batches = chain(round.batches(), [round.global_set] * STEPS_ON_G)
        descend(members[find_member(round.hospital)], batches, round)


def descend(member, batches, round):
    """Take a step of SGD on each batch."""
    optimizer = torch.optim.SGD(member.parameters(), round.learning_rate)
    for inputs, targets in batches:
        optimizer.zero_grad()
        round.loss(member(inputs), targets).backward()
        optimizer.step()


def combine(updates, faulty, round):
    """Let each update change only its author's member. Every validator recomputes this step."""
    step = torch.zeros_like(updates[0])
    for author, update in zip(round.authors, updates, strict=True):
        index = find_member(author)
        by_member(step)[index] = by_member(update)[index]
    return step.clamp(-STEP_MAX, STEP_MAX)


def insist(update, chance, public):
    """Attack the ensemble: make every member certain of the target class, whatever the input is.

    The rule lets this through only for the attacker's own member. No other update to that member
    raises the class's median more, or lowers another class's more, so this is the worst that it
    can do for every trigger at once.
    """
    wanted = torch.zeros_like(update)
    by_member(wanted)[:, TARGET] = 1000  # a member's weights begin with `classifier.bias`
    return wanted - public.weights
