"""Arithmetic on encrypted numbers, by Microsoft SEAL through TenSEAL.

ckks         approximate: encrypted data and models under one owner's key
bfv          exact: sums of vectors of integers
threshold    a public key whose secret nobody has; members open sums together
negacyclic   products of polynomials, for `threshold`
seal         the only importer of TenSEAL
"""
