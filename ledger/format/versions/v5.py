"""Format 5: what is written now. Its bytes may change until it is released."""

from typing import Final

from .format import Format

UNRELEASED: Final[str | None] = "6ac62fcd21340e74"
"""Tells the drafts of this format apart: it stands in every genesis, and changes with the bytes of
`tests/vectors/format.json`, which ``python -m tests.vectors.make`` writes. None in a release."""

FORMAT_5 = Format(5)
