"""Tells apart *twins*: the two replicas that an equivocating attacker has kept under one key.

Signatures cannot distinguish them. If their folder names don't either, each folder is presumed to
be the twin that it matches in the summary, an anchor or an earlier report. The audit reports that
guess, and its result is then at best `INCOMPLETE`. A copy that was kept elsewhere may match either
twin.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import natural_sort_key

from ..errors import Violation
from ..format.block import core_hash
from ..storage.folder_names import TWIN_SUFFIX, owner_of, replica_name
from .continuations import has_root, read_prefix
from .options import AuditOptions
from .owners import shares_checkpoint
from .summary import read_summary
from .target import AuditTarget, identify_run


def find_replicas(run: Path) -> AuditTarget:
    """The replicas of a run, as its audit finds them.

    Raises:
        StoreError: When ``run`` is not a run directory.
    """
    return match_twins(identify_run(run))


def match_twins(target: AuditTarget, options: AuditOptions | None = None) -> AuditTarget:
    """Assign a matching folder to each twin that the summary, an anchor or a report lists."""
    roots = {} if options is None else _collect_roots(options)
    if target.is_single_replica:
        return _match_single(target, roots)
    ends = _read_stated_ends(target.root)

    def fits(name: str, folder: Path) -> bool:
        if name in roots and not has_root(folder, *roots[name]):
            return False
        return name not in ends or _has_block(folder, *ends[name])

    folders = dict(target.folders)
    presumed: list[str] = []
    for name, first in target.folders.items():
        twin = name + TWIN_SUFFIX
        if twin not in roots and twin not in ends:
            continue
        second = folders.get(twin) or _find_second_log(target, name)
        if second is None:
            continue
        is_in_order = fits(name, first) and fits(twin, second)
        if not is_in_order and fits(name, second) and fits(twin, first):
            first, second = second, first
        if second != folders.get(twin):
            folders |= {name: first, twin: second}
            presumed += name, twin

    assigned = set(folders.values())
    return replace(
        target,
        folders={name: folders[name] for name in sorted(folders, key=natural_sort_key)},
        duplicates={path: name for path, name in target.duplicates.items() if path not in assigned},
        presumed=tuple(presumed),
    )


def describe_presumed(target: AuditTarget) -> Iterator[str]:
    """Yield a message for each pair of twins whose folders were assigned by a guess."""
    for twin in target.presumed:
        if (name := twin.removesuffix(TWIN_SUFFIX)) != twin:
            yield (
                f"{owner_of(name)} has signed the logs in the folders {target.folders[name].name} "
                f"and {target.folders[twin].name}, and signatures cannot tell which is its twin's. "
                f"They were taken for {name} and {twin}; if that is right, give them these names."
            )


def _collect_roots(options: AuditOptions) -> dict[str, tuple[int, Digest]]:
    roots = {name: (end.size, end.root) for name, end in options.resume.items()}
    if options.anchor is not None:
        roots |= {head.replica: (head.size, head.root) for head in options.anchor.replicas}
    return roots


def _read_stated_ends(run: Path) -> dict[str, tuple[int, str]]:
    with suppress(Violation):  # the audit reports a damaged summary
        summary = read_summary(run)
        if summary is not None and summary.replicas is not None:
            return {replica_name(name): end for name, end in summary.replicas.items()}
    return {}


def _has_block(folder: Path, height: int, head: str) -> bool:
    prefix = read_prefix(folder, height + 1)
    return prefix is not None and core_hash(prefix.last.core).hex() == head


def _find_second_log(target: AuditTarget, name: str) -> Path | None:
    """Find another folder of a replica's owner that is not merely a copy of that replica."""
    folders = (folder for folder, other in target.duplicates.items() if other == name)
    return next(
        (
            candidate
            for candidate in folders
            if not shares_checkpoint(candidate, target.folders[name])
        ),
        None,
    )


def _match_single(target: AuditTarget, roots: Mapping[str, tuple[int, Digest]]) -> AuditTarget:
    """Rename a single replica to its owner's other twin, if it has the known root of that twin."""
    ((name, folder),) = target.folders.items()
    if name not in roots or has_root(folder, *roots[name]):
        return target
    for other, (size, root) in roots.items():
        if owner_of(other) == owner_of(name) and has_root(folder, size, root):
            return replace(target, folders={other: folder})
    return target
