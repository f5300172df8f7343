"""Measures acceptance rates in real training, for use in trials without training."""
