"""Screening under homomorphic encryption: a cloud scores an encrypted record.

The patient holds the secret key, a researcher encrypts the model for that key, and the cloud learns
neither. `scorer` converts a model into sums and products, and `encrypted` evaluates it. `vault`
scores stored visits with a model that is trained later. `knowledge` tests what each party can read.
A "slot" is one of the numbers that a CKKS ciphertext holds.
"""
