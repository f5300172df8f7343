"""Builds a data set from the tables of one or more sites.

Start with `spec.py`, in which a `TableSpec` declares the role of each column. `harmonising.py`
makes the sites' tables agree, and `columns.py` then builds the data set, with `roles.py` for the
class, site and patient, `targets.py` for other outcomes, and `folds.py` for reserved rows.
`patient_ids.py` matches a list of withdrawals with the patients.
"""
