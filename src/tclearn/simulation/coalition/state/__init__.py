"""A hospital's state in three lifetimes: one slot, until a crash, and the whole run.

Start with `slot.py`, then read `incarnation.py` (from a start to the next crash), and `shared.py`
and `private.py` (the whole run). `proposals.py` admits each *draft*, which is a proposed block with
its files. The `kept_` modules store what must survive a crash or a resume point.

A *replica* is the hospital's copy of the ledger, and a *notice* is a governance request or evidence
of misconduct. A *guard* is a file in which a hospital records what it has signed or revealed, so
that it cannot contradict itself after a crash. A *barrier* is a resume point, at which all
hospitals restart from their files.
"""
