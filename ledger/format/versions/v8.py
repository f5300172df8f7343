"""Format 8, which is written now."""

from .format import Format

FORMAT_8 = Format(8)
