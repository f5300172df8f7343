"""Finds the address of a Dask scheduler, however a user names it."""

import json
from pathlib import Path
from typing import Final

from tclearn.config.errors import ScenarioError
from tclearn.config.inputs.input_files import read_bytes

from .engine import DaskClient, EngineError, Scheduler

_FILE_SIZE_MAX: Final = 2**20
"""The most bytes of a scheduler file, which usually has a few hundred."""


def find_address(scheduler: Scheduler) -> str:
    """Return a scheduler's address. Its file is read here, because Dask would await it for ever.

    Raises:
        EngineError: The argument is neither an address, nor a scheduler file, nor an open client.
    """
    if isinstance(scheduler, DaskClient):
        if scheduler.scheduler is None:
            raise EngineError("scheduler: this Client is not connected")
        return str(scheduler.scheduler.address)
    name = str(scheduler)
    if Path(name).is_file():
        return _read_address(Path(name))
    if isinstance(scheduler, str) and ":" in scheduler:
        return scheduler
    raise EngineError(
        "scheduler: expected an address such as tcp://host:8786, an existing scheduler file, "
        f"or in Python a Client, found '{name}'"
    )


def _read_address(file: Path) -> str:
    try:
        return str(json.loads(read_bytes(file, str(file), _FILE_SIZE_MAX))["address"])
    except ScenarioError as error:
        raise EngineError(str(error)) from None
    except KeyError, RecursionError, TypeError, ValueError:
        raise EngineError(
            f"{file}: holds no address; write it with: dask scheduler --scheduler-file FILE"
        ) from None
