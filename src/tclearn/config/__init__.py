"""Scenario files: their keys, their checks, and error messages that point to a line.

Start with `scenario.py`, which joins all sections into one checked value. Patient data are read one
layer up, in `tclearn.loading`.

The package is layered. Each part imports only the parts in the rows below it:

    source, notes      opens the file that a user names; finds settings that have no effect
    digest_defaults    keeps the digests of old scenarios when a key is added
    voters, capture    the rule by which a committee is drawn; the chance that attackers capture it
    overrides          applies settings from the command line or from Python to a document
    parsing            turns YAML into a document with line numbers, and explains its mistakes
    scenario           the scenario as a whole
    constraints        the checks between sections
    faults, networks   the `faults` and `network` sections
    schema             the other sections, and the types of their fields
    names, user_code   checks and suggestions for names; loads the Python files of users
    inputs             reads input files, and notices if they change during a command
    errors             the exceptions of commands and functions
    library, mistakes, needs, provenance, rng

The last row holds small shared modules, such as the seeded random streams in `rng.py`.
"""
