"""What was changed in each damaged replica and model file, and what sound replicas hold instead.

This explains findings, and adds none. A replica is *sound* if it is on the main chain and has no
finding. Only sound replicas supply original values, and only if their signatures were verified.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import islice
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..errors import LedgerError
from ..format.block import Block, decode_block, model_of
from ..format.seal import VerdictSeal
from ..seal_verification import check_seal
from ..signatures import SignatureCheck, find_signature_error
from ..storage.blobs import BlobStore, named_digest
from ..storage.frames import StoredRecord
from ..storage.segments import read_records
from .chains import Chain
from .continuations import read_payloads
from .finding import Change, Damage, Finding, Forgery, Level, ModelChange, ModelPlace
from .reading import ReplicaScan
from .replica import ReplicaAudit, block_at

HEIGHTS_MAX: Final = 5
"""The maximum number of heights at which blocks are compared; each may reread all replicas."""
FILE_CODES: Final = frozenset({Code.BLOB_MISSING, Code.BLOB_UNREADABLE, Code.BLOB_DIGEST})
"""The codes for a file that is missing, is unreadable, or doesn't match the hash in its name."""

_ReadBlock = Callable[[ReplicaAudit, int], Block | None]


def list_changes(scan: ReplicaScan, damaged: Sequence[Damage], level: Level) -> list[Change]:
    """Describe the first change of each damaged replica, the lowest block first."""
    replicas = {replica.name: replica for replica in scan.replicas}
    main = scan.chains.main
    sound = [] if main is None else [replica for replica in main.replicas if not replica.findings]
    changes = [_locate(replicas[damage.replica], damage, sound) for damage in damaged]
    changes.sort(key=lambda change: (change.height is None, change.height))

    heights = sorted({change.height for change in changes if change.height is not None})
    verified = sound if level >= Level.L2 else []
    read = cache(_read_block)
    return [
        _compare(change, change.height, replicas[change.damage.replica], verified, read)
        if change.height is not None and change.height in heights[:HEIGHTS_MAX]
        else change
        for change in changes
    ]


def _locate(replica: ReplicaAudit, damage: Damage, sound: Sequence[ReplicaAudit]) -> Change:
    """Find the first changed block of a damaged replica.

    An edited block may break only the next link or a checkpoint, so the replica is also compared
    with the sound ones.
    """
    height = damage.height if damage.is_exact else None
    shared_count = max((_count_shared(replica, other) for other in sound), default=0)
    differs = shared_count < replica.block_count and _list_peers(replica, shared_count, sound)
    if differs and (height is None or shared_count < height):
        height = shared_count

    # Each hospital stores other verdicts, so only a copy of the same replica shows a removed one.
    removed: tuple[NodeId, ...] = ()
    kept_copy = next((other for other in sound if other.identity == replica.identity), None)
    if height is None and kept_copy is not None and (removal := _find_removal(replica, kept_copy)):
        height, removed = removal
        damage = Damage(replica.name, height)

    # The findings of a checkpoint have no offset, and one that does not fit is a consequence.
    in_records = [
        finding
        for finding in replica.findings
        if finding.offset is not None and finding.code != Code.REWRITTEN
    ]
    return Change(
        damage=damage,
        height=height,
        cause=next(iter(in_records), None),
        is_cut=not in_records and height == replica.tree.size and _is_read(replica),
        removed_verdicts=removed,
    )


def _find_removal(
    replica: ReplicaAudit, kept: ReplicaAudit
) -> tuple[int, tuple[NodeId, ...]] | None:
    """Find the first block that lacks verdicts which an external copy of the replica has.

    Returns the block's height and the signers of the missing verdicts, or None.
    """
    pairs = zip(read_payloads(replica.directory), read_payloads(kept.directory), strict=False)
    for height, pair in enumerate(islice(pairs, _count_shared(replica, kept))):
        seals = (decode_block(payload)[0].seal for payload in pair)
        present, earlier = ({verdict.node for verdict in seal.verdicts} for seal in seals)
        if earlier - present:
            return height, tuple(sorted(earlier - present))
    return None


def _is_read(replica: ReplicaAudit) -> bool:
    """Whether all files of a replica could be read."""
    return all(finding.code != Code.UNREADABLE for finding in replica.findings)


def _count_shared(first: ReplicaAudit, second: ReplicaAudit) -> int:
    """The number of common blocks. Two hash chains that differ once never agree again."""
    heights = range(min(first.block_count, second.block_count))
    return bisect_left(heights, True, key=lambda at: first.core_hash(at) != second.core_hash(at))


def _list_peers(
    replica: ReplicaAudit, height: int, sound: Sequence[ReplicaAudit]
) -> list[ReplicaAudit]:
    """The undamaged replicas that have a block at `height`, and match `replica` below it."""
    longer = (other for other in sound if other.block_count > height)
    return [other for other in longer if _count_shared(replica, other) >= height]


def _read_block(replica: ReplicaAudit, height: int) -> Block | None:
    with suppress(LedgerError):  # the record is missing or damaged
        return block_at(replica.directory, height)
    return None


def _compare(
    change: Change,
    height: int,
    replica: ReplicaAudit,
    sound: Sequence[ReplicaAudit],
    read: _ReadBlock,
) -> Change:
    """Add to `change` the damaged replica's block, its forgeries, and the original block."""
    peers = _list_peers(replica, height, sound)
    block = read(replica, height)
    if block is not None:
        change = replace(change, stored=block.core)

    # In a fork, a replica is compared with its own side.
    if block is not None and height < replica.block_count:
        same_block_peers = [
            peer for peer in peers if peer.core_hash(height) == replica.core_hash(height)
        ]
        change = replace(
            change, forgeries=tuple(_list_forgeries(replica, block, same_block_peers, read))
        )
        peers = same_block_peers or peers

    # If the others disagree, none of their blocks is known to be the original.
    are_agreed = len({peer.core_hash(height) for peer in peers}) == 1
    original = read(peers[0], height) if are_agreed else None
    if original is None:
        return change
    return replace(change, original=original.core, holder_count=len(peers))


def _list_forgeries(
    replica: ReplicaAudit, block: Block, peers: Sequence[ReplicaAudit], read: _ReadBlock
) -> Iterator[Forgery]:
    """Yield the entries of a seal whose signatures the audit has found invalid."""
    height = block.core.height
    codes = {finding.code for finding in replica.findings if finding.height == height}
    context = replica.keys.seal_context_at(height)
    leader = block.core.proposer or replica.owner  # no signature depends on who should have led
    for check in check_seal(block, replica.core_hash(height), context, leader):
        if not isinstance(check, SignatureCheck) or check.code not in codes:
            continue
        if find_signature_error(check) is None:
            continue
        if check.code != Code.BAD_VERDICT_SIGNATURE:
            yield Forgery(check.code, check.node)
            continue
        peer_verdicts = (_find_verdict(read(peer, height), check.node) for peer in peers)
        signed = Counter(filter(None, peer_verdicts)).most_common()
        yield Forgery(check.code, check.node, _find_verdict(block, check.node), tuple(signed))


def _find_verdict(block: Block | None, node: str) -> VerdictSeal | None:
    """A hospital's verdict without its signature, which is randomised."""
    verdicts = () if block is None else block.seal.verdicts
    return next((replace(seal, signature=b"") for seal in verdicts if seal.node == node), None)


def list_model_changes(
    chain: Chain | None, findings: Sequence[Finding], blobs: BlobStore | None
) -> Iterator[ModelChange]:
    """Yield each missing or altered file that a certified block names as its model."""
    findings_by_file = {finding.file: finding for finding in findings if finding.code in FILE_CODES}
    if not findings_by_file or blobs is None or chain is None or not chain.certified_replicas:
        return
    places = _place_models(chain.reference)
    for file, finding in findings_by_file.items():
        name = named_digest(Path(file))
        if name is None or name not in places:
            continue
        substitute = None
        if finding.code == Code.BLOB_DIGEST:
            with suppress(LedgerError):  # it was readable a moment ago
                substitute = places.get(blobs.digest(blobs.path(name)))
        yield ModelChange(finding, places[name].height, substitute)


def _place_models(replica: ReplicaAudit) -> dict[Digest, ModelPlace]:
    """Map each model file to the height and type of the first block that refers to it."""
    places: dict[Digest, ModelPlace] = {}
    with suppress(LedgerError):  # it was readable a moment ago
        for record in islice(read_records(replica.directory), replica.block_count):
            if not isinstance(record, StoredRecord):
                break
            block, _ = decode_block(record.payload)
            if (model := model_of(block)) is not None:
                places.setdefault(model.file, ModelPlace(block.core.height, block.core.type))
    return places
