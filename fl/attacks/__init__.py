"""Poisoning: attacks on data and updates, including adaptive attacks that know the defence.

Start with the catalogue `ATTACKS` in `attack`. The attackers of `collusion` and `shifts` see the
honest updates. Those of `just_kept` evade loss-based filtering (`selection`), those of `per_weight`
the median and the trimmed mean, and those of `vote_attacks` validation. `adaptive_backdoor` hides a
trigger from the aggregation rules.

G is the shared validation set, which attackers know too. "Colluders" are attackers who agree on
what to submit, and `scene` is their `AttackerKnowledge`. An update "passes" if the round's
acceptance rules would let it through. The "leader" is the hospital that proposes the round's
candidate model. A "delta" is an update as a flat vector.
"""
