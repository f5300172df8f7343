"""A hospital's state in three lifetimes: one slot, until a crash, and the whole run."""
