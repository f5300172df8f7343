"""Cryptography as functions over bytes and integer arrays, without a network or a ledger.

A value has exactly one encoding, and it is hashed or signed under a label that names its purpose.
All hospitals therefore get the same digest, and a signature for one purpose is void for any other:

    >>> from tclearn.crypto.keys.envelope import sign_value, verify_value
    >>> from tclearn.crypto.keys.signature import Algorithm, private_key
    >>> key = private_key(Algorithm.ML_DSA_44, seed=bytes(32))
    >>> signature = sign_value(key, "tclearn/verdict/v1", ["accept", 7])
    >>> verify_value(key.public_key, "tclearn/verdict/v1", ["accept", 7], signature)
    >>> verify_value(key.public_key, "tclearn/proposal/v1", ["accept", 7], signature)
    Traceback (most recent call last):
    tclearn.crypto.errors.SignatureError: ... does not verify...

Read first:

1. `encoding.py` defines the bytes of a value.
2. `keys/envelope.py` signs them under a label.
3. `merkle.py` proves that a log contains a record, and that it has only grown.

`masking/` and `homomorphic/` add updates without revealing them, and `norm_proof/` proves that a
hidden update is short. `channel/` encrypts messages.

The hospital is in `tclearn.simulation.coalition.hospital`. It signs in
`tclearn.simulation.coalition.wire.signer`.
"""
