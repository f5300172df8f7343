"""The names, notation and phrases that a study's findings, tables and figures share."""
