"""The names of a hospital's folders in `ledger/` and `hospitals/` of a run.

The instance ``lyon/twin`` has ``lyon.twin``. Windows takes some names for devices, so the hospital
``aux`` has ``aux_``; no hospital's own name has an underscore.
"""

import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Final

from tclearn import system
from tclearn.crypto.keys.identity import NodeId

from .record_list import HOSPITALS_FOLDER

TWIN_SUFFIX: Final = ".twin"
"""The end of the folder name of a hospital's second instance."""
_INSTANCE: Final = "."
_ESCAPE: Final = "_"
_UNESCAPED: Final = re.compile(r"[a-z][a-z0-9-]*(\.twin)?")


def replica_name(instance: str) -> str:
    """Return the folder name for a hospital or its twin; a folder name is returned unchanged."""
    node, dot, suffix = instance.replace("/", _INSTANCE).partition(_INSTANCE)
    escape = "" if system.is_portable_name(node) else _ESCAPE
    return f"{node}{escape}{dot}{suffix}"


def owner_of(folder: str) -> NodeId:
    """The node in the name of a replica: ``hospital-5.twin`` belongs to ``hospital-5``."""
    name = folder.partition(_INSTANCE)[0]
    unescaped = name.removesuffix(_ESCAPE)
    return NodeId(name if system.is_portable_name(unescaped) else unescaped)


def unescape(folder: str) -> str:
    """Convert a replica's folder name to its name in JSON results: ``aux_`` becomes ``aux``."""
    _, dot, suffix = folder.partition(_INSTANCE)
    return owner_of(folder) + dot + suffix


def key_by_folder[Value](stated: Mapping[str, Value], folders: Collection[str]) -> dict[str, Value]:
    """Replace the replica names that key a JSON result with the names of their folders.

    Results say ``aux`` for the folder ``aux_``. A key stays as it is if it has no folder, or if it
    already names one, as in the results of some stored runs.
    """
    folder_of = {unescape(folder): folder for folder in folders if folder not in stated}
    return {
        name if name in folders else folder_of.get(name, name): value
        for name, value in stated.items()
    }


def is_replica_name(folder: str) -> bool:
    """Whether a run can have given this name to a replica."""
    return _UNESCAPED.fullmatch(unescape(folder)) is not None


def find_folder(parent: Path, instance: str) -> Path:
    """Find a hospital's folder in a stored run, with or without escaped Windows device names."""
    escaped = parent / replica_name(instance)
    plain = parent / instance.replace("/", _INSTANCE)
    is_plain = plain != escaped and not escaped.exists() and plain.is_dir()
    return plain if is_plain else escaped


def private_file(run: Path, instance: str, name: str) -> str:
    """The path of a file in a hospital's private folder, relative to the run."""
    folder = find_folder(run / HOSPITALS_FOLDER, instance)
    return f"{HOSPITALS_FOLDER}/{folder.name}/{name}"
