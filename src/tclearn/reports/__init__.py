"""Reports of runs and studies: one HTML page, and figures for a paper.

A chart is a value (`chart`). `run_report` and `study_report` build charts from results; `document`
puts them into a page that needs no network, and `drawing` draws them for a paper. Reports only read
results and decide nothing.
"""

__all__ = [
    "animation",
    "audit_report",
    "chart",
    "data_dictionary",
    "document",
    "drawing",
    "page_parts",
    "palette",
    "principles",
    "run_report",
    "study_report",
    "trust_player",
]
