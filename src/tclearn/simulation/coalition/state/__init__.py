"""A hospital's state in three lifetimes: one slot, until a crash, and the whole run.

Start with `slot.py`, then read `incarnation.py` (from a start to the next crash), and `shared.py`
and `private.py` (the whole run). `proposals.py` admits each *draft*, which is a proposed block with
its files. `kept_proposal.py` stores a draft so that it survives a crash.

A *replica* is the hospital's copy of the ledger, and a *notice* is a governance request or evidence
of misconduct. A *guard* is a file in which a hospital records what it has signed or revealed, so
that it cannot contradict itself after a crash.
"""
