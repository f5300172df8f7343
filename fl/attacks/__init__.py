"""Poisoning: attacks on data and updates, including adaptive attacks that know the defence.

Start with the catalogue `ATTACKS` in `attack`. The attackers of `collusion` see the honest updates,
those of `just_kept` evade loss-based filtering (`selection`), and those of `vote_attacks` evade
validation. `adaptive_backdoor` hides a trigger from the aggregation rules. G is the shared
validation set, which attackers know too.
"""
