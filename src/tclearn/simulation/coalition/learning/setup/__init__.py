"""Prepares a run: the training plan, the first model, the step limit and tests of custom code.

Start with `planning.py`.
"""
