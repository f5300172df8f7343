"""Finds the hospital that owns a replica, whatever its folder is called.

Every hospital holds the same blocks, so only a checkpoint tells whose replica this is: its first
line names the owner, and the owner signs it. The audit verifies that signature at level L2.
Source: docs/spec/ledger-format.md, rules of the seal.
"""

from collections.abc import Set
from contextlib import suppress
from pathlib import Path

from tclearn.crypto.keys.identity import NodeId

from ..errors import LedgerError
from ..format.checkpoint import NOTE_SIZE_MAX, parse_note
from ..keyring import follow
from ..state import ChainState
from ..storage.durability import read_regular
from ..storage.folder_names import TWIN_SUFFIX, is_replica_name, owner_of, replica_name
from ..storage.segments import CHECKPOINT_FILE, list_checkpoint_files, read_records
from .continuations import has_root
from .cosigned import is_signed_by


def identify_replica(directory: Path) -> str:
    """Return the name of the replica in a folder, as the run, anchors and the audit use it.

    If no checkpoint names an owner, this is the name of the folder.
    """
    owner = find_owner(directory)
    if owner is None:
        return directory.name
    name = directory.name
    if owner != owner_of(name) or not is_replica_name(name):
        # Twins sign with one key, so only their folders tell them apart.
        name = replica_name(owner) + (TWIN_SUFFIX if name.endswith(TWIN_SUFFIX) else "")

    # Signing is randomised, so real twins never have the same checkpoint, even of equal logs.
    first = name.removesuffix(TWIN_SUFFIX)
    if first != name and _read_checkpoint(directory) == _read_checkpoint(directory.parent / first):
        return first
    return name


def find_owner(directory: Path) -> NodeId | None:
    """Return the hospital whose replica a folder holds; None if no checkpoint names one."""
    checkpoint = _read_checkpoint(directory)
    origin = checkpoint.partition(b"\n")[0].decode(errors="replace")
    _, slash, name = origin.rstrip().rpartition("/")
    if not slash or not is_replica_name(name):
        return None
    checkpoint_owner = owner_of(name)
    folder_owner = owner_of(directory.name)
    if checkpoint_owner == folder_owner:
        return checkpoint_owner

    # In a member's own folder, another name needs proof. The checkpoint may be damaged or planted.
    state = _read_last_state(directory)
    if state is None or folder_owner not in state.logs:
        return checkpoint_owner
    return (
        checkpoint_owner
        if _has_signed_records(checkpoint_owner, checkpoint, directory, state)
        else folder_owner
    )


def may_be_missing_replica(directory: Path, owners: Set[NodeId]) -> bool:
    """Whether a folder that is named after no hospital could be the replica of a missing member.

    That is so if its chain has a member who is not among `owners`, the owners of the known
    replicas.
    """
    state = _read_last_state(directory)
    if state is None or owner_of(directory.name) in state.logs:
        return False
    return not owners >= state.logs.keys()


def shares_checkpoint(copy: Path, original: Path) -> bool:
    """Whether the newest checkpoint of `copy` is also in `original`. This never holds for twins."""
    known = {_read_checkpoint(original)}
    with suppress(OSError, LedgerError):
        known.update(read_regular(path, NOTE_SIZE_MAX) for path in list_checkpoint_files(original))
    return _read_checkpoint(copy) in known


def _read_checkpoint(directory: Path) -> bytes:
    """The newest checkpoint, from the archive if its own file is lost; empty without any."""
    with suppress(OSError):
        return read_regular(directory / CHECKPOINT_FILE, NOTE_SIZE_MAX)
    with suppress(OSError, LedgerError):
        if archived := list_checkpoint_files(directory):
            return read_regular(archived[-1], NOTE_SIZE_MAX)
    return b""


def _read_last_state(directory: Path) -> ChainState | None:
    last = None
    with suppress(LedgerError):  # the audit reports the damage
        for state, _ in follow(read_records(directory)):
            last = state
    return last


def _has_signed_records(
    node: NodeId, checkpoint: bytes, directory: Path, state: ChainState
) -> bool:
    """Whether `node` has signed the checkpoint, and its root matches this folder's records."""
    try:
        note = parse_note(checkpoint)
    except LedgerError:
        return False
    has_same_root = has_root(directory, note.checkpoint.size, note.checkpoint.root)
    return has_same_root and node in state.logs and is_signed_by(note, state, node)
