"""Turns the replications of a study into estimates, rankings and conclusions.

Start with `summary`, which assembles the results. `estimates` and `means` compute each cell's
estimate and confidence interval, `brackets` and `margins` locate thresholds, and
`definition.theory` predicts them. `findings` checks the study's expectations. A *row* holds the
measures of one replication, and a *probe* is a cell that a threshold search has tried.
"""
