"""Charts as Vega-Lite specifications, the same for HTML reports and for papers.

A specification is plain data: https://vega.github.io/vega-lite/docs/. Colours are those of the
light palette; `drawing` replaces them in a page, which also has a dark one.
"""

from .specification import specification

__all__ = ["specification"]
