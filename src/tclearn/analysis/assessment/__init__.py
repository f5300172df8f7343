"""What the design of a finished run protects against, and how two designs compare.

Start with `run_measurements`. `security_scores` and `design_facts` rest on it, and
`security_comparison` sets them side by side.
"""
