"""Checks between the sections of a scenario, and the defaults that one section implies for another.

Start with `features.py`, which says which settings work together, in terms of `config/needs.py`.
The scenarios in `tests/pairs/` try every pair.

A function `problems_in_x` yields a `Problem` for each error: its YAML path and a message. A
"notice" is a governance request, such as to join, leave or change a key. The "founders" are the
hospitals that are members from the start.
"""
