"""From a candidate model to a hospital's verdict.

Start with `validator.py`.
"""
