"""Searches for counterexamples in one slot of agreement, without training, ledger or signatures.

A *liar* is a Byzantine hospital, and a *case* is one fully determined run of the slot. Start with
`system`, and then read `searches`.

system      the hospitals, quorum sets and protocol under test
limits      when a search stops
findings    counterexamples and their traces
twins       the twins search
schedules   the coverage-guided, the livelock and the systematic search
searches    runs them within their limits
halting     whether given liars can halt a coalition
"""
