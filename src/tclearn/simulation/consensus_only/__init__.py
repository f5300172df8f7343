"""Agreement on opaque digests with random verdicts, without training or a ledger."""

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
