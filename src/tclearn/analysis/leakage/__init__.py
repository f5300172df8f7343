"""Measures what each observer can read, by decrypting a run's traffic with its keys."""

__all__ = ["matrix", "members", "quantum_horizon"]
