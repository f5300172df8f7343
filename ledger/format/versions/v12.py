"""Format 12, which is written now."""

from .format import Format

FORMAT_12 = Format(12)
