"""The data that hospitals exchange: messages, signatures, ciphertexts and blocks.

Start with `messages.py`. `signer.py` and `verifier.py` make and check signatures,
`block_builder.py` builds blocks, and `joint_key.py` encrypts updates. `restarts.py` supplies the
nonces that keep resumed copies of a run apart.

A block consists of a *core*, whose hash consensus decides, and a *seal* with the signatures that
certify it. A *draft* is a proposed block with its files. A *launch* is one execution of a scenario;
every signature covers its random ID. A *card* is a hospital's message in the key exchange for
masks.
"""
