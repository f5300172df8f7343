"""Empties the caches that the nodes of one process share. No result depends on them."""

from .leaders import draw, elect_leaders
from .nomination import build_nomination, read
from .order import move
from .phases import build_statement
from .predicates import parse_cached


def clear_slot_caches() -> None:
    """Free the entries of past slots, which a long run never needs again."""
    for cached in (
        draw,
        elect_leaders,
        move,
        build_nomination,
        parse_cached,
        read,
        build_statement,
    ):
        cached.cache_clear()
