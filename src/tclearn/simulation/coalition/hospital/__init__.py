"""The hospital itself: opens slots, handles messages, validates and appends blocks.

Start with `hospital.py`. `open_slot.py` chooses the work of a slot, `training_round.py` trains,
`statements.py` checks consensus messages, and `validation.py` gives the verdict on a proposal.
`state_sync.py` fetches the blocks that a hospital has missed.
"""
