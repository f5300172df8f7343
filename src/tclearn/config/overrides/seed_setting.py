"""Turns a seed into a setting. The command's help imports this, so it loads no library."""

from collections.abc import Sequence


def with_seed(settings: Sequence[str] | None, seed: int | str | None) -> tuple[str, ...]:
    """Return the settings with `seed=…` appended, so that it overrides any seed among them."""
    seed_settings = () if seed is None else (f"seed={seed}",)
    return (*(settings or ()), *seed_settings)
