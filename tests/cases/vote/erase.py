"""Sets all weights to zero, independently of the built-in `erase` attack."""


def poison_update(update, chance, public):
    return -public.weights
