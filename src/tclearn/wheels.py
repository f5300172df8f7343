"""Knows the libraries that cannot be installed on the newest Python."""

import sys
from typing import Final

LAGGING: Final = frozenset({"dp-accounting", "ortools", "tenseal"})
"""The libraries that have no wheels for the newest Python, and that pyproject.toml omits there."""
LAGGING_PYTHON_MAX: Final = (3, 14)
"""The newest Python version for which the `LAGGING` libraries have wheels."""


def explain_missing_wheel(name: str) -> str | None:
    """Say that a library cannot be installed on this Python, and what to do; None if it can."""
    python = sys.version_info[:2]
    if name not in LAGGING or python <= LAGGING_PYTHON_MAX:
        return None
    last = ".".join(map(str, LAGGING_PYTHON_MAX))
    return f"{name} cannot be installed on this Python; use Python {last} or earlier"
