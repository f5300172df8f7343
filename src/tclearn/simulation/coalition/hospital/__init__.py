"""The hospital itself: opens slots, handles messages, validates and appends blocks.

Start with `hospital.py`. `open_slot.py` chooses the work of a slot, `training_round.py` trains,
`statements.py` checks consensus messages, and `validation.py` gives the verdict on a proposal.
`state_sync.py` fetches the blocks that a hospital has missed.

A *slot* is the decision on one block, and a *statement* is a signed consensus message. A *draft* is
a proposed block with its files. A *seal* is the set of signatures that certifies a block. An
`Incarnation` is a hospital's state since its last restart. Handlers return *effects*, such as
messages to send and timers to set, which the host carries out.
"""
