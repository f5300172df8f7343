"""Every allowed pair of settings, run from the scenario to its audit."""
