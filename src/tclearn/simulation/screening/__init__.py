"""Screening under homomorphic encryption: a cloud scores an encrypted record.

The patient holds the secret key, a researcher encrypts the model for that key, and the cloud learns
neither. A run with the key `screening` calls `trial`, and stores its `result`. `scorer` converts a
model into sums and products, `encrypted` evaluates it, and `knowledge` tests what each party can
read. A "slot" is one of the numbers that a CKKS ciphertext holds.
"""
