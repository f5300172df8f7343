"""Searches for counterexamples in one slot of agreement, without training, ledger or signatures.

system      the hospitals, quorum sets and protocol under test
limits      when a search stops
findings    counterexamples and their traces
wording     statements in words
twins       the twins search
schedules   the coverage-guided, the livelock and the systematic search
searches    runs them within their limits
halting     whether given liars can halt a coalition
"""
