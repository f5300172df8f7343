"""The appendix of a study: single runs that are examined more closely than its replications.

Each measurement is saved in the study's directory as soon as it is made, so `--resume` continues.
"""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from pydantic import TypeAdapter, ValidationError

from tclearn.ledger.storage.durability import read_regular, replace_file
from tclearn.osutil.files import cannot_write
from tclearn.studies.storage.store import APPENDIX_FOLDER

_SIZE_MAX: Final = 2**20


class Measurements:
    """The saved measurements of one study, by name."""

    def __init__(self, study: Path, progress: Callable[[str, int, int], None]) -> None:
        self._folder, self._progress = study / APPENDIX_FOLDER, progress
        self._asked_count = 0
        self.total = 0
        """The expected number of measurements, for the progress bar."""

    def get[Result](self, name: str, kind: type[Result], measure: Callable[[], Result]) -> Result:
        """Return a measurement; make and save it if it is missing or damaged.

        Raises:
            StoreError: The measurement cannot be saved.
        """
        file, adapter = self._folder / f"{name}.json", TypeAdapter(kind)
        self._progress(f"appendix: {name}", self._asked_count, self.total)
        self._asked_count += 1
        with suppress(OSError, ValidationError):
            return adapter.validate_json(read_regular(file, _SIZE_MAX))
        measurement = measure()
        try:
            self._folder.mkdir(exist_ok=True)
            replace_file(file, adapter.dump_json(measurement, indent=2))
        except OSError as error:
            raise cannot_write(self._folder, error, "--out") from None
        return measurement
