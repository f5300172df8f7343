"""Turns a hospital's records into the update that it submits.

A hospital runs `trainer.py` and then `prover.py`. For speed, `batch_training.py` trains for all
hospitals at once, and there the faults of a scenario replace honest updates.
"""
