"""Treatment planning by reinforcement learning: patients, an environment and policies."""
