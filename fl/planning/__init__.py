"""Treatment planning by reinforcement learning: patients, an environment and policies."""

__all__ = ["baselines", "dosing", "patients", "policy"]
