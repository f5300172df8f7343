"""A custom partition, so that a record has a run that stores one."""


def split(labels, count, rng):
    """Give the first hospital twice as many rows as each of the others."""
    return rng.integers(count + 1, size=len(labels)) % count
