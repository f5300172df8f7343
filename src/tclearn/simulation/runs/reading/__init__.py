"""Reads a stored run: its results, models and inputs, and the anchors and copies made of it."""
