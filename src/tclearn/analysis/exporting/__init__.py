"""Exports the model of a run, and checks an exported model against the ledger.

Start with `models.py`. An exported model comes with a *card*, a signed provenance statement
(`cards.py`). `serving.py` adds what a model needs outside tclearn, such as its preprocessing.
"""
