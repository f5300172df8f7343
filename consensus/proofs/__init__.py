"""Proofs of decisions and of misconduct, built from signed statements.

`certificate.py` checks that a quorum has decided a value. `forensics.py` finds pairs of statements
that no correct node signs, and which therefore *convict* their signer.
"""
