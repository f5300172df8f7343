"""Names for copies of users' files, which Linux, macOS and Windows can all hold and tell apart."""

import unicodedata

from tclearn.system import is_portable_name


def make_portable(name: str) -> str:
    """Return the name of a file, with underscores where Windows would refuse it."""
    if is_portable_name(name):
        return name
    characters = (each if is_portable_name(f"{each}_") else "_" for each in name.rstrip(". "))
    return f"_{''.join(characters)}"


def fold_name(path: str) -> str:
    """Return a text that is equal for paths which macOS or Windows take for the same."""
    return unicodedata.normalize("NFD", path).upper().casefold()
