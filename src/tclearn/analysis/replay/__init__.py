"""Audit levels L4 and L5: repeat every validation, and replay the whole run.

Both start from what the genesis commits to: the scenario, the data, the versions, the first model.
Start with `auditing.py`, which plans an audit at any level, and loads `audit.py` only from L4 on.
`replay_run.py` does a run again and compares all that it recorded, and `timeline.py` keeps what one
hospital knew and decided meanwhile.

`differences.py` says what a recomputed difference means, and `distance.py` measures that of a
retrained model. `declared.py` finds declared steps that the ledger does not show.
`stated_results.py` and `stated_scores.py` check the results beside the ledger, and
`result_rounding.py` measures how far another machine can move them.
"""
