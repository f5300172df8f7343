"""The parts of a run's summary: a module for each feature, with its values and printed lines.

Start with `part.py`, which defines what a feature provides. `dependence.py` defines the marks that
tell an audit which values it must be able to reproduce. In these modules, G is the shared
validation set, L is a hospital's local validation set, and T is the test set.
"""
