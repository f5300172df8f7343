"""The file in which an unfinished measurement saves the runs of its search.

The search is deterministic, so a resumed measurement repeats its decisions, and finds the runs
here. Each line has a checksum and the runs of one worker call as JSON. A line that was torn or
damaged is skipped, and its runs are computed again.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Final, TypeAlias

from pydantic import ConfigDict, TypeAdapter, ValidationError

from tclearn.crypto.digest import sha256
from tclearn.ledger.storage.durability import open_regular
from tclearn.osutil.directories import ResultDirectory

from ..storage.store import CELL_SIZE_MAX
from .attack_runs import Run

SAVED_RUNS_FILE: Final = "search.part"

RunKey: TypeAlias = tuple[bytes, int, bool]
"""The digest of the attacked scenario, the replication, and whether the run is a screen."""

_LINE: Final = TypeAdapter(
    list[tuple[RunKey, Run]],
    config=ConfigDict(
        ser_json_bytes="base64", val_json_bytes="base64", ser_json_inf_nan="constants"
    ),
)


class SavedRuns:
    """The saved runs in the locked folder of a measurement; failures raise `StoreError`."""

    def __init__(self, directory: ResultDirectory) -> None:
        self._directory = directory
        self._path = directory.path / SAVED_RUNS_FILE

    def read(self) -> dict[RunKey, Run]:
        """Return all undamaged runs."""
        runs: dict[RunKey, Run] = {}
        with (
            self._directory.writing(),
            suppress(FileNotFoundError),
            open_regular(self._path) as file,
        ):
            while line := file.readline(CELL_SIZE_MAX):
                checksum, _, content = line.rstrip().partition(b" ")
                if checksum == _checksum(content):
                    with suppress(ValidationError):
                        runs.update(_LINE.validate_json(content))
        return runs

    def append(self, runs: Mapping[RunKey, Run]) -> None:
        """Save the runs of one worker call."""
        content = _LINE.dump_json(list(runs.items()))
        with self._directory.writing(), self._path.open("ab") as file:
            file.write(b"\n%s %s" % (_checksum(content), content))  # the last line may be torn

    def remove(self) -> None:
        """Delete the file, once the result is written."""
        with self._directory.writing():
            self._path.unlink(missing_ok=True)


def _checksum(content: bytes) -> bytes:
    return sha256(content).hex().encode()
