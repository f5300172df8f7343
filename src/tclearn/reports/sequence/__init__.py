"""Sequence diagrams: a lane for each hospital, with time running down.

diagram   a history with its caption, cut to a size that can be read
layout    the row of each step
picture   a diagram as SVG, for a page or a paper
viewer    the HTML around it, which `page/sequence.js` steps through

`run/sequence_part.py` and `study/sequence_part.py` choose the diagrams that a report shows.
"""
