"""Runs or resumes a scenario, and writes the files of its run."""
