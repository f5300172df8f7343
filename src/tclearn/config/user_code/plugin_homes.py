"""Lets a study's copy of a custom code file find the weight files that lay beside the original.

A checkpoint may hold patients' records, so a study does not copy it. It stores a record next to the
copy of the code instead, with the digests and with the way to the original's folder, its *home*.
The copy then runs with a `__file__` in that home. Any other file is at home where it lies.
"""

import hashlib
import os
from collections.abc import Iterable
from functools import partial
from io import BufferedReader
from pathlib import Path
from typing import Annotated, Final, cast

from pydantic import BaseModel, Field, ValidationError

from tclearn.crypto.digest import Digest
from tclearn.formatting.humanize import printable
from tclearn.ledger.storage.durability import open_regular

from ..errors import ScenarioError
from ..inputs.input_files import read_bytes
from ..inputs.pinning import RESTORE, Input, InputKey
from .permission import code_is_allowed, code_received

RECORD_SUFFIX: Final = ".checkpoints.json"
"""Appended to the name of a copy to name its record."""
CHECKPOINT: Final = "checkpoint"
"""The `InputKey.reading` of a checkpoint, which custom code opens itself."""
_RECORD_SIZE_MAX: Final = 2**24


class CheckpointRecord(BaseModel):
    """The checkpoints with which a file has run."""

    home: Annotated[str, Field(pattern=r"^[^\x00]*$")]
    """The folder of the original file, relative to that of the record."""
    beside: dict[str, str]
    """The SHA-256 of each checkpoint, by its path from `home`."""
    elsewhere: dict[str, str]
    """The SHA-256 of each checkpoint opened by an absolute path, or from the working directory."""

    def encode(self) -> bytes:
        """Return the content of the record's file."""
        return f"{self.model_dump_json(indent=2)}\n".encode()


def record_checkpoints(home: Path, beside: Iterable[str], elsewhere: Iterable[Path]) -> bytes:
    """Return the encoded `CheckpointRecord` of some weight files, with `home` still absolute."""
    return CheckpointRecord(
        home=str(home),
        beside={path: checkpoint_input(home / path).pin().hex() for path in sorted(beside)},
        elsewhere={
            path.as_posix(): checkpoint_input(path).pin().hex() for path in sorted(elsewhere)
        },
    ).encode()


def find_home(file: Path) -> Path:
    """Return the folder in which a user's file looks for its checkpoints.

    That of a copy is its own folder if someone has put the checkpoints there.

    Raises:
        ScenarioError: Recorded checkpoints are missing or differ.
    """
    place = Path(f"{file}{RECORD_SUFFIX}")
    if not code_is_allowed() or not os.path.lexists(place):
        return file.parent
    try:
        content = read_bytes(place, str(place), _RECORD_SIZE_MAX)
        record = CheckpointRecord.model_validate_json(content)
    except ValidationError:
        raise ScenarioError(f"{place} is damaged; restore it from a copy") from None
    is_here = record.beside and all((file.parent / path).is_file() for path in record.beside)
    home = file.parent if is_here else Path(os.path.realpath(file.parent / record.home))
    if str(file) in code_received():  # a worker compares them with the pins of its task
        return home

    problems = [
        f"\n- {printable(str(path))} {'differs' if path.is_file() else 'is missing'}"
        for folder, digests in ((home, record.beside), (Path(), record.elsewhere))
        for name, recorded in digests.items()
        if not (path := folder / name).is_file() or checkpoint_input(path).pin().hex() != recorded
    ]
    if problems:
        raise ScenarioError(
            f"{file.name} needs the files that {place} records, which a study does not copy; "
            f"restore them, or remove that record to run without it{''.join(problems)}"
        )
    return home


def checkpoint_input(file: Path) -> Input:
    """Return the `Input` that detects changes of a weight file, whose size has no limit."""
    return Input(
        InputKey(str(file), CHECKPOINT),
        lambda: [file],
        partial(_hash_checkpoint, file),
        remedy=f"{RESTORE}, or if your code writes it, use a temporary file",
    )


def _hash_checkpoint(file: Path) -> Digest:
    try:
        with open_regular(file) as stream:
            return Digest(hashlib.file_digest(cast("BufferedReader", stream), "sha256").digest())
    except OSError as error:
        raise ScenarioError(f"{file}: cannot be read: {error.strerror}") from None
