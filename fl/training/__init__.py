"""Batched training of many hospitals, bit-identical to training each alone."""
