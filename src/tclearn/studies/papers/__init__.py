"""The experiments of the two source articles, and the protocols that they compare with."""

__all__ = [
    "appendix",
    "classical",
    "levels",
    "published_crypto",
    "published_protocol",
    "published_results",
    "six_steps",
    "zkfl_pq",
]
