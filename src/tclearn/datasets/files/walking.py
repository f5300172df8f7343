"""Lists what is below a folder of tables or of images.

Whatever cannot be read is an error, because it may be a site that would otherwise vanish.
"""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.fl.errors import DataError
from tclearn.text import normalise_text

from .suffixes import IMAGE_SUFFIXES

ENTRY_COUNT_MAX: Final = 1_000_000
"""The most files and folders below a source folder."""
DEPTH_MAX: Final = 4
"""The deepest nesting of folders below a source folder."""

_SYSTEM_FILES: Final = ("__macosx", "thumbs.db", "desktop.ini")


class Entry(NamedTuple):
    """A visible file or folder."""

    above: tuple[str, ...]
    """The names of the folders between the source and it."""
    path: Path
    is_folder: bool


def walk_folder(root: Path, *, is_new: bool = False) -> Iterator[Entry]:
    """Yield the visible entries below a folder.

    Args:
        is_new: Whether new work looks for all its sites. Every broken link is then an error, and
            what is nested too deeply is skipped. A stored run may have had stray broken links.

    Raises:
        DataError: A folder cannot be read, a link is broken, or a limit is exceeded.
    """
    for count, entry in enumerate(_walk(root, (), is_new=is_new), 1):
        if count > ENTRY_COUNT_MAX:
            raise DataError(
                f"{root}: more than {ENTRY_COUNT_MAX:,} files; name a folder with fewer"
            )
        yield entry


def _walk(folder: Path, above: tuple[str, ...], *, is_new: bool) -> Iterator[Entry]:
    if len(above) > DEPTH_MAX:
        if is_new:
            return
        raise DataError(f"{folder}: more than {DEPTH_MAX} levels of folders; name one further down")
    try:
        with os.scandir(folder) as scan:
            visible = (entry for entry in scan if not _is_hidden(entry.name))
            entries = [(entry.name, entry.is_dir(), entry.is_file()) for entry in visible]
    except OSError as error:
        place, reason = error.filename or folder, str(error.strerror).lower()
        raise DataError(f"{place}: cannot be read ({reason}); name a readable folder") from None
    for name, is_folder, is_file in entries:
        if not (is_folder or is_file) and (is_new or name.lower().endswith(IMAGE_SUFFIXES)):
            raise DataError(f"{folder / name}: a broken link, or not a file; replace or remove it")
        yield Entry(above, folder / name, is_folder)
        if is_folder:
            yield from _walk(folder / name, (*above, printable_name(name)), is_new=is_new)


def _is_hidden(name: str) -> bool:
    return name.startswith(".") or name.lower() in _SYSTEM_FILES


def printable_name(name: str) -> str:
    """Return a file's name as normalised text, with its bytes that are not UTF-8 escaped."""
    return normalise_text(os.fsencode(name).decode(errors="backslashreplace"))
