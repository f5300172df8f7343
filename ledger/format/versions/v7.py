"""Format 7, which is written now."""

from .format import Format

FORMAT_7 = Format(7)
