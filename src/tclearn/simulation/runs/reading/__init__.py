"""Reads a stored run: its results, models and inputs, and the anchors and copies made of it.

`chain.py` opens the chain that commands read, `genesis_check.py` compares the genesis with its
scenario, `cohort.py` divides the data again, and `sharing.py` lists the public files.

Commands read one replica, the *reference*, which stands for the run. An *anchor* is a small file
that records where each replica ends, so that a later rewrite of the ledger can be detected.
"""
