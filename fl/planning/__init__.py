"""Treatment planning by reinforcement learning: the environment, and baselines to compare with.

The patients are in `data/dose_planning.py`, and `training/policy.py` trains a policy.
"""
