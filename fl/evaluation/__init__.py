"""The scores of a model on a set of patients, and their confidence intervals.

Start with `scoring`. It takes a model's outputs from `outputs`, and `settled` keeps the results
that hospitals sign. Scores are integers in millionths (`_ppm`), so that all hospitals compare them
alike. A "tally" holds the per-row values from which a score of any subset of rows can be computed
without running the model again. A "replicate" is the score with one group of patients left out, for
the jackknife. A "cut-off" is a decision threshold.
"""
