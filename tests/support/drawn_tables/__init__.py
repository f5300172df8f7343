"""Finds ordinary tables on which the generated scenario silently loses to scikit-learn.

`drawing` makes a table from a seed, and `reference` fits and scores a scikit-learn pipeline.
Neither imports tclearn. `judging` trains the scenario of `data check`, and compares the two.

`defects` spoils such a table, and `findings` checks what `data check` does about it. `survival` has
tables of its own, and lifelines as the reference.
"""
