"""Writes the files of a run, and reads and analyses them later."""

from pathlib import Path
from typing import Final

__all__ = [
    "RUNS_FOLDER",
    "anchoring",
    "audit_files",
    "chain_position",
    "dataframe_input",
    "dosing",
    "errors",
    "history",
    "inputs",
    "metrics",
    "models",
    "norm_proofs",
    "recalls",
    "recorded",
    "records",
    "results",
    "resuming",
    "running",
    "screening",
    "summary",
    "summary_text",
    "vault_model",
    "walk",
    "wiretap",
]

RUNS_FOLDER: Final = Path("runs")
"""The default folder of runs."""
