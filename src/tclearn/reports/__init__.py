"""Reports of runs and studies: one HTML page, and figures for a paper.

A chart is a value (`charts`). `run`, `study` and `threshold` build charts from results; `page` puts
them into a file that needs no network, and `drawing` draws them for a paper. `console` has the text
for the terminal. Reports only read results and decide nothing.

Start with `page/parts.py`, and then read `study/report.py`, which fills such a page.
"""
