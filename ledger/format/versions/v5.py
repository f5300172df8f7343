"""Format 5, which tclearn 0.2.0 wrote at commit 2fae1ed4."""

from typing import Final

from .format import Format

RELEASE_MARK: Final = "a6157697b80ae6f6"
"""The value of ``unreleased`` in every genesis of 0.2.0, which was released with the mark of its
last draft. It means format 5 for ever; any other value is that of an earlier draft."""

FORMAT_5 = Format(5)
