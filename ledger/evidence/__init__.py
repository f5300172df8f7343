"""Publicly verifiable proofs of misconduct: their files and their verification.

Start with `verify.py`, which decides who is *convicted*, that is, proven faulty by their own
signatures. `files.py` lists the kinds of evidence. An *exhibit* is the evidence file that a block
refers to.
"""
