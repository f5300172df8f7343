"""Format 10, which is written now."""

from .format import Format

FORMAT_10 = Format(10)
