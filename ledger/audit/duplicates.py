"""Decides whether a second folder of one replica is a backup, or shows another history."""

from collections.abc import Iterator
from pathlib import Path

from ..signatures import SignatureVerifier
from ..storage.folder_names import owner_of
from .continuations import has_root
from .finding import Counters, Level
from .reading import read_in_lockstep
from .replica import AuditContext, ReplicaAudit
from .target import AuditTarget


def list_differing_duplicates(target: AuditTarget) -> Iterator[Path]:
    """Yield the duplicate replica folders that hold a different, validly signed log.

    The others are passed over: anybody can leave a backup or a damaged copy there.
    """
    for folder, name in target.duplicates.items():
        with SignatureVerifier() as verifier:
            context = AuditContext(
                root=target.root, level=Level.L2, verifier=verifier, counters=Counters()
            )
            copy = ReplicaAudit(name, folder, context)
            read_in_lockstep([copy])
        is_backup = any(
            owner_of(other) == copy.owner and has_root(log, copy.tree.size, copy.tree.root())
            for other, log in target.folders.items()
        )
        if not copy.findings and not is_backup:
            yield folder
