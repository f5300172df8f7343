"""Draws the ledger of a run in its HTML report.

A *replica* is one hospital's copy of the ledger. A block's *core* is the content that the hospitals
agreed on, and its *seal* holds their signed verdicts and votes. Block n is decided in *slot* n.

`blocks` reads one replica, and `branches` merges all replicas into a tree. `picture` and `votes`
draw the overview at the top of the report, `explorer` shows single blocks, and `fork` draws the two
quorums of a fork. G is the shared validation set, and L a hospital's local one.
"""
