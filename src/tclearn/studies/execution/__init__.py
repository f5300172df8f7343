"""The worker of a study: runs the replications of a cell, and turns each into a row of measures.

A worker receives a `task.CellTask`, and computes a batch with `cell` and `replication`. A *trial*
is a consensus-only run. The coordinator's side is in `scheduling/`.
"""
