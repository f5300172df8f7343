"""Presents the result of an audit as a line, as text or Markdown, and as HTML.

Start with `report`, which builds the content. `verdict` gives the one-line result, `answers` the
opening summary, and `page` the HTML layout. A *replica* is one hospital's copy of the ledger.
"""
