"""Turns a seed into a setting. The command's help imports this, so it loads no library."""

from collections.abc import Sequence


def with_seed(settings: Sequence[str] | None, seed: int | str | None) -> tuple[str, ...]:
    """The settings, and after them that of the seed, which therefore overrides theirs."""
    seed_settings = () if seed is None else (f"seed={seed}",)
    return (*(settings or ()), *seed_settings)
