"""A hospital's learning: its data, training, aggregation and validation.

In each round, an honest hospital takes its `records`, makes an update in `training`, builds or
rebuilds the candidate in `combination`, and validates it in `validation`. Faults act through
`attacks`. Before the run, `setup` derives the plan that all of them follow. Start with `plan.py`,
which defines that plan. The other modules here are shared by several subpackages.

G is the shared validation set, L a hospital's local validation set, and T the test set. The *base*
is the model from which a round starts, and a *step* is the change from it to the next model.

An *author* is a hospital that contributes an update, and an *instance* is a hospital or its
Byzantine twin. A *slot* is the decision on one block of the ledger (the *chain*), and a
`ChainState` sums up the ledger so far. A `Plugin` is a function or class from a user's file;
`plugin.made` is that object itself.
"""
