"""Combining updates: the mean, which one attacker moves anywhere, and robust rules."""

__all__ = ["mean", "rules"]
