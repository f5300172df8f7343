"""Applies overrides to a scenario, and drops the keys of its file that no longer fit.

An override is a setting such as `--set rounds=3`, from the command line or from Python. Start with
`changes`. A `Document` holds the raw values of a file (its `tree`) and where each was written (its
`Place`). A `grammar` is the file's JSON Schema. To "spell out" a value is to expand its short
forms. An "axis" is a key that a study sweeps.
"""
