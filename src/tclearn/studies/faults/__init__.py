"""Decides which hospitals of a replication are faulty, and whether their faults could act.

Start with `placement`, which chooses a given number of hospitals; `random_faults` draws them at
random instead. A fault that never acted is *idle*, and such a run does not show that the fault is
tolerated (`idle_faults`, `empty_slots`).
"""
