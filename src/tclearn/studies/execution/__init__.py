"""Schedules the replications of a study, runs them in workers, and decides when to stop.

Start with `scheduler`. `work` chooses the next cell, `job` divides a cell into batches, and
`stopping` decides when it has enough replications. A worker receives a `task.CellTask`, and
computes a batch with `cell` and `replication`. A *trial* is a consensus-only run, and a *probe* is
a cell that a threshold search tries.
"""
