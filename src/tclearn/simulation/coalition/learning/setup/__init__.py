"""What is decided once, before a run: the plan, the first model, and trials of both.

Start with `planning.py`.
"""
