"""Presents the result of an audit as a line, as text or Markdown, and as HTML.

Start with `report`, which builds the content. `verdict` gives the one-line result, `answers` the
opening summary, and `page` the HTML layout.

A *replica* is one hospital's copy of the ledger. *Damage* is a change to the files that anybody
could have made, whereas *misconduct* is proven by a hospital's own signatures, which *convict* it.
An *anchor* is a record of the ledger's heads that the auditor kept elsewhere. G is the shared
validation set, and L a hospital's local one.
"""
