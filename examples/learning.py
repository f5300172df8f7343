"""A custom aggregation rule, attacks, and a check of candidates."""


def combine(updates, faulty):
    """Take the mean of the updates that are nearest to the median."""
    distances = (updates - updates.median(0).values).norm(dim=1)
    return updates[distances.argsort()[: len(updates) - faulty]].mean(0)


def collude(own, honest):
    """Go against the others, as far as they are apart."""
    return honest.mean(0) - 2 * honest.std(0) * honest.mean(0).sign()


def check(model, before, patients):
    """Accept a model that tells no class worse than before by more than a tenth."""
    features, labels = patients
    now, then = (each(features).argmax(1) == labels for each in (model, before))
    return all(
        now[labels == each].float().mean() >= then[labels == each].float().mean() - 0.1
        for each in labels.unique()
    )


def mislabelled(features, labels, chance):
    """Poison the data: label every patient with a high first feature as ill."""
    return features, labels.where(features[:, 0] < 1, labels.max())
