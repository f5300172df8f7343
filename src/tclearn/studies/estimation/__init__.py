"""From replications to estimates, ranks and findings, beside the predictions of theory."""
