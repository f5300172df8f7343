"""Demonstrations of tclearn's two source articles, with the protocols that they compare.

`classical` and `six_steps` run Macq's centralised protocol. `zkfl_pq` and the `published_*` modules
reproduce the ZKFL-PQ experiments. `levels` shows what each party can read, and `appendix` saves
these measurements.
"""
