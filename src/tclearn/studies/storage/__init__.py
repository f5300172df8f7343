"""Stores a study in a folder, from which it can be read or resumed.

Start with `store`, which lists the files. A study's *identity* is a digest of everything that
determines its results (`identity`). `kept_inputs` copies the input files, `kernels` checks that all
workers compute alike, and `revision` reuses replications after the study file has changed.
"""
