"""Format 6, which is written now."""

from .format import Format

FORMAT_6 = Format(6)
