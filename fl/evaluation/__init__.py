"""The scores of a model on a set of patients, and their intervals."""
