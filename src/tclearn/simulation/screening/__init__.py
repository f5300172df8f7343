"""Patients, a researcher and a cloud: a cohort is screened under encryption, and measured.

Start with `trial`, which screens a cohort once. `years` repeats that as visits accumulate, and
`vault/` lets the three roles exchange files.
"""
