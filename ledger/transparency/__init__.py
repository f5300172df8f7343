"""Transparency logs: checkpoints, inclusion proofs, witness policies and anchors."""
