"""The experiments of the two source articles, and the protocols that they compare with."""
