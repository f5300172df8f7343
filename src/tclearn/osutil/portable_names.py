"""Names of files and folders that Linux, macOS and Windows can hold and tell apart."""

import unicodedata
from pathlib import Path

from tclearn import system


def make_portable(name: str) -> str:
    """Return the name of a file, with underscores where Windows would refuse it."""
    if system.is_portable_name(name):
        return name
    characters = (
        character if system.is_portable_name(f"{character}_") else "_"
        for character in name.rstrip(". ")
    )
    return f"_{''.join(characters)}"


def fold_name(path: str) -> str:
    """Return a text that is equal for paths which macOS or Windows take for the same."""
    return unicodedata.normalize("NFD", path).upper().casefold()


def default_path(parent: Path, name: str) -> Path:
    """Return the directory named after a scenario or study; on Windows, ``aux`` gets ``aux_``."""
    return parent / (name if system.is_usable_name(name) else f"{name}_")
