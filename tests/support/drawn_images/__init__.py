"""Finds ordinary image sets on which the generated scenario loses to plain PyTorch.

`drawing` makes pictures from a seed, and `reference` trains and scores a network on them. Neither
imports tclearn. `judging` trains the scenario of `data check`, and compares the two.
"""
