"""Agreement on opaque digests with random verdicts, without training or a ledger."""
