"""Scenario files: their keys, their checks, and messages that point to a line.

Start with `scenario`, which joins the sections of `schema`, `networks` and `faults`, and applies
the `constraints` between them. `parsing` reads a file, `overrides` adapts it to the command line,
and `notes` names the settings without effect. `user_code` loads the plugins that a file names.
Patient data are read one layer up, in `tclearn.loading`.
"""
