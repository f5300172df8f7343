"""The quick search against designs with elected scorers or reputations."""
