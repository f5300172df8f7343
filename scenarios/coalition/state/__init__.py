"""What a hospital holds: for one slot, until it crashes, and for the whole run."""
