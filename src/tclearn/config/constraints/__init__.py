"""What the sections of a scenario demand of each other, and the defaults that follow from it.

Start with `features.py`, which says which settings work together, in terms of `config/needs.py`.
The scenarios in `tests/pairs/` try every pair.
"""
