"""A hospital's learning: training, norm proofs, privacy noise and validation.

Start with `building.py`, which leads from updates to a model. Attackers preview the same steps in
`colluders.py`, and the vote in `vote_preview.py`. `joint_attack.py` shows them the round, and
`hiding.py` is a leader that hides updates.

`step_trial.py` sets the step limit, `step_limit.py` applies it, and `first_model.py` says whether
the initial model is protected. `guide.py` takes the step of a reference update, and `own_rules.py`
calls a user's rule.
"""
