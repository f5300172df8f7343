"""A hospital's state in three lifetimes: one slot, until a crash, and the whole run.

Start with `slot.py`, then read `incarnation.py` (from a start to the next crash), and `shared.py`
and `private.py` (the whole run). `proposals.py` admits each *draft*, which is a proposed block with
its files. The `kept_` modules store what must survive a crash or a resume point.
"""
