"""Where the tests find the repository, and data that are no part of it."""

import os
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
"""The repository."""
SHARED = ROOT.parent / "shared"
"""Published vectors and data sets beside the repository; a clone stands without them."""


def is_absent(path: Path) -> bool:
    """Whether tests that need something of `SHARED` are skipped.

    Not in CI where the folder is there: a file that is missing from it fails its tests.
    """
    return not path.exists() and not (os.environ.get("CI") and SHARED.is_dir())


def needs(path: Path) -> pytest.MarkDecorator:
    """Skip a test, with the reason, where something of `SHARED` is absent."""
    return pytest.mark.skipif(is_absent(path), reason=f"{path} is not here")
