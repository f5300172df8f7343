"""Requests other than models: membership changes, rollbacks, opinions, peer review."""
