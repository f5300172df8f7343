"""Patients, a researcher and a cloud: a cohort is screened under encryption, and measured."""
