"""The programs that write the generated parts of the manual; `make docs` runs them."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
