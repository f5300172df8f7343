"""The data that hospitals exchange: messages, signatures, ciphertexts and blocks.

Start with `messages.py`. `signer.py` and `verifier.py` make and check signatures,
`block_builder.py` builds blocks, and `joint_key.py` encrypts updates.
`restarts.py` exchanges the nonce of a resume
point, which `ledger/format/restart.py` defines; `state/kept_requests.py` keeps open requests across
it.
"""
