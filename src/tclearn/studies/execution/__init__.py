"""Schedules the replications of a study, runs them in workers, and decides when to stop."""
