"""Format 5, the current one. Its bytes may change until it is released."""

from typing import Final

from .format import Format

UNRELEASED: Final[str | None] = "a6157697b80ae6f6"
"""Distinguishes the drafts of this format. It is in every genesis, and changes with the bytes of
`tests/vectors/format.json`, which ``python -m tests.vectors.make`` writes. None in a release."""

FORMAT_5 = Format(5)
