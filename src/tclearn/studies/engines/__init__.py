"""Engines that compute replications: local processes or a cluster, with equal results."""

__all__ = ["choice", "engine", "local"]
