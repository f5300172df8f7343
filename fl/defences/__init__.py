"""Defences against poisoning other than the vote and the robust rules of `aggregation`.

Loss-based filtering ("selection") clips updates in `clipping.py`, and computes their costs on the
shared validation set G in `selection.py`. `ledger/selection.py` chooses among them, and says how
many updates a leader must show. `guide.py` has the arithmetic of the reference update ("guide"),
whose rule is in `ledger/format/guide.py`.
"""
