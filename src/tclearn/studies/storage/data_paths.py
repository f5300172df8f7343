"""Names the data, withdrawal lists and checkpoints of a stored study relative to its folder.

The results can then move together with the data, and do not reveal the user's folders.
"""

import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from typing import Any

from tclearn import system
from tclearn.config.schema.data_section import DATA_SETS
from tclearn.config.schema.short_forms import expand_path
from tclearn.config.schema.withdrawals import LIST_SUFFIXES
from tclearn.config.user_code.plugin_homes import CheckpointRecord
from tclearn.datasets.files.suffixes import FOLDER_SUFFIX
from tclearn.simulation.runs.stored.recorded import relative_path


def relate_data(tree: Mapping[str, Any], folder: Path, origin: Path = Path()) -> dict[str, Any]:
    """Return a study or scenario with its data paths made relative to `folder`.

    Args:
        origin: The folder from which its relative paths start now.
    """

    def relate(source: str) -> str:
        if source in DATA_SETS:
            return source
        names_folder = source.endswith(FOLDER_SUFFIX)
        return relative_path(folder, origin / source) + FOLDER_SUFFIX * names_folder

    related = deepcopy(dict(tree))
    _replace_sources(related["scenario"] if "study" in related else related, relate)
    for points in related.get("sweep", {}).values():
        # The values of a list are its labels, so they stay.
        for settings in points.values() if isinstance(points, dict) else ():
            _replace_sources(settings, relate)
    return related


def relate_checkpoints(
    content: bytes, place: Path, origin: Path = Path(), *, keeps_digests: bool = False
) -> bytes:
    """Rewrite a checkpoint record's relative path for a move from folder `origin` to `place`."""
    record = CheckpointRecord.model_validate_json(content)
    home, start = os.path.realpath(origin / record.home), os.path.realpath(place.parent)
    if keeps_digests:
        with suppress(OSError, ValueError):  # a damaged record is replaced
            record = CheckpointRecord.model_validate_json(place.read_bytes())
    record.home = Path(system.relative_path(home, start)).as_posix()
    return record.encode()


def _replace_sources(settings: Any, relate: Callable[[str], str], above: str = "") -> None:
    for key, value in settings.items() if isinstance(settings, dict) else enumerate(settings):
        path = expand_path(f"{above}{key}".removeprefix("scenario."), value)
        is_withdrawal = path.partition(".")[0] == "withdraw"
        if isinstance(value, dict | list) and (is_withdrawal or path in ("data", "data.source")):
            _replace_sources(value, relate, f"{path}.")
        elif isinstance(value, str):
            is_list = path.endswith(".patients") and value.lower().endswith(LIST_SUFFIXES)
            if f"{path}.".startswith("data.source.") or (is_withdrawal and is_list):
                settings[key] = relate(value)
