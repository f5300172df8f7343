"""Computes how many faulty hospitals a scenario tolerates from its quorum sets, without a run.

    formula    a quorum set as a threshold formula, with its closed forms
    search     brute force and an integer program, for quorum sets that differ
    quorums    which faulty hospitals halt, outvote or split a coalition

Studies judge `consensus` against these bounds, so no module here uses it: a wrong quorum size there
must not move the bound. Source: Mazières, The Stellar Consensus Protocol (2015), section 4.
"""
