"""Who computes replications: processes of this machine, or a cluster. The results are the same."""

__all__ = ["choice", "engine", "local"]
