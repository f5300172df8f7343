"""Reports of runs and studies: one HTML page, and figures for a paper.

A chart is a value (`chart`). `run_report` and `study_report` build charts from results; `document`
puts them into a page that needs no network, and `drawing` draws them for a paper. Reports only read
results and decide nothing.
"""
