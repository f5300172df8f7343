"""The experiments of tclearn's two source articles, with the protocols that they compare.

`zkfl_pq` and the `published_*` modules reproduce the ZKFL-PQ experiments, and `levels` shows what
each party can read. `tclearn study` runs them as the `appendix` of a study. `norm_proof` shows the
proof that replaces the published one.
"""
