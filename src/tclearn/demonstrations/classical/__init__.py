"""The six classical steps that send records confidentially to one central learner.

    I     the learner shows its public key, in a certificate        `authority`
    II    each source sends a session key, encrypted to that key    `steps.deliver`
    III   and its batches of records under the session key
    IV-V  with the hash of each batch, signed
    VI    the learner signs the model that it made                  `steps.sign_model`

This hides records from eavesdroppers only: the learner sees them all. Each step has an
elliptic-curve and a lattice suite, so that their costs can be compared.

`parties.py` takes these steps while an attacker tampers with them, and `learning.py` trains on the
records that arrive.

Source: Macq et al., Cryptography for trusted artificial intelligence in medicine (2021).
"""
