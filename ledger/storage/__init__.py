"""A hospital's storage: record segments, content-addressed files, and its signing state.

Start with `stores.py`, the interface. `segments.py` appends blocks to *segment* files, and
`blobs.py` keeps models and proofs as *blobs* named by their SHA-256. A *guard* (`sign_state.py`,
`journal.py`) is a private write-ahead file in which a hospital records an action before it takes
effect, so that a crash cannot make it sign or reveal something twice.
"""
