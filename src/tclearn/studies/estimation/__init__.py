"""Turns the replications of a study into estimates, rankings and conclusions.

Start with `summary`, which assembles the results. `estimates` and `means` compute each cell's
estimate and confidence interval, `brackets` and `margins` locate thresholds, and
`definition.theory` predicts them. `findings` checks the study's expectations.

A *cell* is one combination of the values of the study's axes, and a *replication* is one run of a
cell with one seed. A *row* holds the measures of one replication, and `of` is always the name of a
measure, as in the study file's `question.of`. A *family* is a set of cells that differ only in the
number of faulty hospitals, and a *probe* is a cell that a threshold search has tried. A fault is
*idle* in a run if it never had the opportunity to act.
"""
