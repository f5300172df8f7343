"""Validates a candidate model, which gives a hospital's verdict on it.

Start with `validator.py`.
"""
