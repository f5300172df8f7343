"""Reports of runs and studies: HTML pages, figures for a paper, and text for the terminal.

Reports only read results, and decide nothing. Charts and pages are first built as values, and then
drawn. Start with `page/parts.py`, and then read `study/report.py`, which fills such a page.

The package is layered. Each part imports only the parts in the rows below it:

    writing, comparison_report     writes a result's page and figures; the page of a comparison
    console                        results as text and JSON, for the terminal
    threshold                      the report of `tclearn threshold`
    run, study, data               the reports of a run, a study and a data check
    counterexample, quorum_graph   the pages of `tclearn explore` and `tclearn quorums`
    audit, run_charts              the report of an audit; the charts of a run's tables
    page, notebook                 a page as one HTML file; charts in a notebook
    drawing                        draws charts and diagrams as SVG, or as files for a paper
    chain, sequence                pictures of a ledger's blocks; sequence diagrams of consensus
    answers, charts, offences      labelled answers; charts as values; misconduct in words
"""
