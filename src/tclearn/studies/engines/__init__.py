"""Engines that compute replications: local processes or a cluster, with equal results."""
