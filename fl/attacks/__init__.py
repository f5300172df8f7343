"""Poisoning: attacks on data and updates, also by attackers who know the defence."""
