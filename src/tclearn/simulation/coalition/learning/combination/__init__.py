"""Combines a round's updates into a candidate model, which the leader builds and voters check.

Start with `building.py`.
"""
