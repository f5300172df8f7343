"""A personal vault on disk: its owner, a researcher and a cloud exchange only files.

A vault holds 1,000 visits of 120 numeric columns, with values up to 5,000,000. Unlike a run, it
does not clip features. A column that a visit lacks counts as missing. If a code for a missing value
was stored as a number, the owner gets no score for that visit.

The researcher confirms the owner's public key by comparing the fingerprint that `vault model`
prints with the one from `vault new` or `vault add`. Destroying the secret key makes every copy of
the vault unreadable.
"""
