"""Agreement alone: digests judged by chance, without learning and without a ledger."""

__all__ = [
    "minimise",
    "phases",
    "properties",
    "run",
    "shrinking",
    "text",
    "trial",
    "values",
    "wire",
]
