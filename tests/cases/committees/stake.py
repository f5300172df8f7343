"""Hospitals earn stake for each update that scores above the median, and vote by that stake."""

import torch


def score(updates, patients, round):
    features, targets = patients
    return [-round.loss(round.predict(features, update), targets) for update in updates]


def combine(updates, faulty, round, elects=False):
    is_kept = torch.ones(len(updates), dtype=torch.bool)
    if round.scorers:
        merits = round.scores.median(0).values
        is_kept = merits >= merits.median()
    for author, earned in zip(round.authors, is_kept, strict=True):
        round.state[author] = round.state.get(author, 1) + earned
    stakes = {name: round.state.get(name, 1) for name in round.hospitals}
    # The voters of this round give way to the others.
    others = round.hospitals.keys() - round.voters
    round.invite(voters=others if elects else stakes)
    return updates[is_kept].mean(0)
