"""Measures what each observer can read, by decrypting a run's traffic with its keys."""
