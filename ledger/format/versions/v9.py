"""Format 9, which is written now."""

from .format import Format

FORMAT_9 = Format(9)
