"""What both writing and reading need of a run's files: tables, scenario, secret and blocks."""
