"""Hospitals in simulated time: the engine, its adversaries, and what runs on it."""
