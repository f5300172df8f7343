"""The coordinator of a study: decides which replications run next, and sends them to workers.

Start with `scheduler`. `work` chooses the next cell, and `job` divides a cell into batches until
`estimation.stopping` finds that it has enough replications. A *probe* is a cell that a threshold
search tries. The code that runs in a worker is in `execution/`.
"""
