"""From the updates of a round to a candidate model, as its leader builds it and voters check it.

Start with `building.py`.
"""
