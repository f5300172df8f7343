"""The report of a study, and its charts. It draws what `studies/presentation/` words.

`attackers.py` draws the outcome against the share of attackers, as `reports/threshold/curve.py`
does for a threshold.
"""
