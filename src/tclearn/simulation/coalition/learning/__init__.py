"""A hospital's learning: training, norm proofs, privacy noise and validation."""
