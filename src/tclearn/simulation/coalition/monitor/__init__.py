"""Observes a run from outside the hospitals: invariants, result rows, traffic, stalls."""
