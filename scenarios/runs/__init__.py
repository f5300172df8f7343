"""Writes the files of a run, and reads and analyses them later."""

from pathlib import Path
from typing import Final

__all__ = [
    "RUNS_FOLDER",
    "anchoring",
    "audit_files",
    "dosing",
    "errors",
    "frame",
    "history",
    "inputs",
    "metrics",
    "models",
    "moments",
    "norm_proofs",
    "recalls",
    "recorded",
    "records",
    "results",
    "resuming",
    "running",
    "screening",
    "summary",
    "vault_model",
    "walk",
    "wiretap",
    "words",
]

RUNS_FOLDER: Final = Path("runs")
"""The default folder of runs."""
