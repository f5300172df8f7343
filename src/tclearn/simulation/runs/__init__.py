"""Writes the files of a run, and reads and analyses them later."""

from pathlib import Path
from typing import Final

__all__ = ["RUNS_FOLDER"]

RUNS_FOLDER: Final = Path("runs")
"""The default folder of runs."""
