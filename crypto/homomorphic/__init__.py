"""Arithmetic on encrypted numbers. Microsoft SEAL encrypts, through TenSEAL.

Sums of updates are exact, and are decrypted by several members together. Start with `threshold`.

parameters     the moduli of these sums, and every bound on their noise
packing        integers as coefficients of plaintexts
bfv            encrypts, reads and adds vectors of integers
proofs         show that ciphertexts are well formed, and hold a committed update
threshold      a public key whose secret nobody has; members decrypt sums together
key_recovery   the attack that the proofs prevent
negacyclic     products of polynomials
ckks           approximate: encrypted data and models under one owner's key
seal           the only module that imports TenSEAL
"""
