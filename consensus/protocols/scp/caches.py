"""Empties the caches that the nodes of one process share. No result depends on them."""

from .leaders import draw, leaders_of
from .nomination import nomination_of, read
from .order import move
from .phases import statement_of
from .predicates import parsed


def forget_slots() -> None:
    """Free the entries of past slots, which a long run never needs again."""
    for cached in (draw, leaders_of, move, nomination_of, parsed, read, statement_of):
        cached.cache_clear()
