"""Transparency logs: inclusion proofs, witness policies and anchors.

Each replica is a Merkle log, whose signed root is a *checkpoint* (`ledger.format.checkpoint`).
`proofs.py` proves that a block is in a log. `policy.py` says which *witnesses* must have cosigned a
checkpoint. `anchor.py` saves checkpoints outside the run, so that a later rewrite can be detected.
"""
