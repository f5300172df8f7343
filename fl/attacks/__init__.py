"""Poisoning: attacks on data and updates, also by attackers who know the defence.

Start with the catalogue `ATTACKS` in `attack`. The attackers of `collusion` see the honest updates,
those of `just_kept` evade selection, and those of `vote_attacks` evade the vote.
`adaptive_backdoor` hides a trigger from the rules of aggregation.
"""
