"""Proofs of decisions and of misconduct."""
