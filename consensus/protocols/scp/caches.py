"""Empties the caches that the nodes of one process share. No result depends on them."""

from .leaders import draw, leaders_of
from .order import move
from .pledges import parsed


def forget_slots() -> None:
    """Free the entries of past slots, which a long run never needs again."""
    for cached in (draw, leaders_of, move, parsed):
        cached.cache_clear()
