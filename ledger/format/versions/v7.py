"""Format 7, which tclearn 0.4.0 wrote."""

from dataclasses import replace

from .v8 import FORMAT_8

FORMAT_7 = replace(FORMAT_8, number=7)
