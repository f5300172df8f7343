"""Audit levels L4 and L5: repeat every validation, and replay the whole run.

Both start from what the genesis commits to: the scenario, the data, the versions, the first model.
Importing this package loads neither torch nor simpy; calling it does. `replay` does a run again and
compares all that it recorded; a `Timeline` keeps what one hospital knew and decided meanwhile.

`differences.py` says what a recomputed difference means, and `distance.py` measures that of a
retrained model. `declared.py` finds declared steps that the ledger does not show.
`stated_results.py` and `stated_scores.py` check the results beside the ledger, and
`result_rounding.py` measures how far another machine can move them.
"""

from .audit import audit_by_replay
from .replay_run import Replay, ReplicaPair, replay
from .report import Progress, ReplayCounters, ReplayLevel, ReplayReport

__all__ = [
    "Progress",
    "Replay",
    "ReplayCounters",
    "ReplayLevel",
    "ReplayReport",
    "ReplicaPair",
    "audit_by_replay",
    "replay",
]
