"""Publicly verifiable proofs of misconduct: their files and their verification."""
