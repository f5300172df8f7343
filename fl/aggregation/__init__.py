"""Aggregation of updates: the mean, which one attacker can move anywhere, and robust rules."""
