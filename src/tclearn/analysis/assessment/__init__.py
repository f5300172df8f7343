"""What the design of a finished run protects against, and how two designs compare.

A *design* is a scenario's choice of protocol, defences and encryption. A *replica* is one
hospital's copy of the ledger, and the *reference* replica is the one that reports read. T is the
test set.

Start with `run_measurements`. `security_scores` and `design_facts` build on it, and
`security_comparison` puts their results for several runs into one table.
"""
