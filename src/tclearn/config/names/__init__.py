"""The names in a scenario: checks, suggestions for unknown names, and hospital names for sites."""
