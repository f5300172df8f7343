"""The HTML report of a study, and its charts. Its text comes from `studies/presentation/`.

Start with `report`. `axes` assigns the study's axes to those of a figure, and `attackers` draws the
outcome against the share of attackers, as `reports/threshold/curve.py` does for a threshold.
"""
