"""The locations of the repository, and of the external data that some tests need."""

import os
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
"""The repository."""
SHARED = ROOT.parent / "shared"
"""Published test vectors and data sets next to the repository; a clone works without them."""


def is_absent(path: Path) -> bool:
    """Whether tests that need something of `SHARED` are skipped.

    Not in CI where the folder is there: a file that is missing from it fails its tests.
    """
    return not path.exists() and not (os.environ.get("CI") and SHARED.is_dir())


def needs(path: Path) -> pytest.MarkDecorator:
    """Skip a test, with the reason, where something of `SHARED` is absent."""
    return pytest.mark.skipif(is_absent(path), reason=f"{path} is not here")
