"""Defences against poisoning other than the vote and the robust rules of `aggregation`.

Loss-based filtering ("selection") drops the updates that raise the loss on the shared validation
set G most; an update's "cost" measures that. `clipping.py` clips the updates first, and
`selection.py` computes their costs. `ledger/selection.py` decides which are dropped, and how many
updates the round's leader must include.

`guide.py` has the arithmetic of the reference update ("guide"), which is trained on a small public
data set; its ledger rule is in `ledger/format/guide.py`. `admission.py` filters updates by fixed
limits. An update's "author" is the hospital that trained it.
"""
