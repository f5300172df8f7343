"""Differential privacy, and the attacks that show what updates and models reveal.

`dp` trains with noise, and `accountant` computes the privacy loss. `inversion` reconstructs
patients from an update, and `membership_inference` tells whether a model was trained on a patient.
"""
