"""What the design of a finished run protects against, and how two designs compare.

Start with `run_measurements`. `security_scores` and `design_facts` build on it, and
`security_comparison` puts their results for several runs into one table.
"""
