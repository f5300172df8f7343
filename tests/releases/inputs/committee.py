def score(updates, patients, round):
    features, labels = patients
    return [(round.predict(features, row).argmax(1) == labels).float().mean() for row in updates]


def combine(updates, faulty, round):
    ranking = round.scores.sum(0).argsort(descending=True, stable=True)
    best = [round.authors[row] for row in ranking]
    round.invite(trainers=best[:2], scorers=best[:3])
    return updates[ranking[0]]
