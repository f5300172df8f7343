"""Loads a scenario and its data: reads, identifies, describes and splits them.

Start with `scenario`, which turns a file into a checked `Scenario`, and `data`, which reads its
data and splits them among the hospitals. `data_check` and the `starter` modules implement `tclearn
data check`; a "starter" is the first scenario that it proposes for a data set. `config` defines the
keys of a scenario and checks their values. Loading a scenario belongs here because it may read the
data, to name hospitals after their sites or to verify a digest.

G is the shared validation set, L a hospital's local validation set, and T the test set.
"""
