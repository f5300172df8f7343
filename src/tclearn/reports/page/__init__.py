"""The HTML report ("page") that all kinds of result share.

`parts` defines a `Page` as a value, and `document` renders it as one self-contained file with its
scripts and styles. A value is called *stated* if it comes from the simulator's own records, which
the audit does not check.
"""
