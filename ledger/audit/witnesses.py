"""Compares each log with what others have seen of it: its witnesses, and copies kept elsewhere.

An owner can drop verdicts from its seals, and sign a new checkpoint alone. Its blocks then still
agree with all other replicas, and only an earlier root of its log shows the change.

A witness notes the last root that it cosigned in a journal. Nobody signs that file, so it convicts
no hospital. If only a minority of journals disagrees with a log, the audit is merely incomplete.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId, natural_sort_key

from ..codes import Code
from ..errors import LedgerError, Violation
from ..format.checkpoint import Checkpoint, log_origin
from ..format.seal import Seal
from ..state import ChainState
from ..storage.durability import is_denied
from ..storage.segments import CHECKPOINT_FILE, WITNESS_STATE_FILE
from ..storage.sign_state import read_cosigned
from .compare import find_divergence
from .continuations import has_root, hash_content, read_prefix
from .pins import KnownRoot
from .replica import ReplicaAudit, block_at


def compare_with_witnesses(replicas: Sequence[ReplicaAudit]) -> Iterator[str]:
    """Compare each signed log with the journals of its witnesses.

    Adds a finding to a log if most members cosigned a different one, and yields a message for each
    weaker doubt.
    """
    journals = {}
    logs_by_origin: dict[str, list[ReplicaAudit]] = {}  # twins have two logs of one origin
    for replica in replicas:
        with suppress(LedgerError):  # it is not at hand, or is damaged
            journals[replica] = read_cosigned(replica.directory / WITNESS_STATE_FILE)
        if replica.state is not None:
            origin = log_origin(replica.state.chain_id, replica.owner)
            logs_by_origin.setdefault(origin, []).append(replica)

    without_journal = [replica for replica in replicas if replica not in journals]
    is_any_cosigned = any(replica.cosigners - {replica.owner} for replica in replicas)
    for origin, logs in sorted(logs_by_origin.items()):
        cosigned_by_witness = {
            witness: heads[origin] for witness, heads in journals.items() if origin in heads
        }
        yield from _report_withheld(logs, cosigned_by_witness)
        state = logs[0].state
        if state is not None and not any(log.findings for log in logs):
            yield from _compare_roots(logs, state, cosigned_by_witness)
            yield from _report_unread_journals(
                logs, state, without_journal, is_any_cosigned=is_any_cosigned
            )


def _report_withheld(
    logs: Sequence[ReplicaAudit], cosigned_by_witness: Mapping[ReplicaAudit, Checkpoint]
) -> Iterator[str]:
    """Yield a message if a witness has cosigned a newer checkpoint than the log's owner has.

    An owner stores a checkpoint before it asks for cosignatures, so a crash cannot explain that.
    """
    size = max(log.signed_size for log in logs)
    sizes = {
        witness.owner: head.size
        for witness, head in cosigned_by_witness.items()
        if head.size > size
    }
    if sizes and not any(is_denied(log.directory / CHECKPOINT_FILE) for log in logs):
        yield (
            f"The newest checkpoint of {logs[0].owner} covers {size} blocks, but {_join(sizes)} "
            f"noted cosigning one of {max(sizes.values())}. Later checkpoints may have been "
            "removed."
        )


def _compare_roots(
    logs: Sequence[ReplicaAudit],
    state: ChainState,
    cosigned_by_witness: Mapping[ReplicaAudit, Checkpoint],
) -> Iterator[str]:
    sizes = {head.size for head in cosigned_by_witness.values()}
    roots = {size: {_find_root(log, size) for log in logs} - {None} for size in sizes}
    dissenters = [
        witness
        for witness, head in cosigned_by_witness.items()
        if roots[head.size] and head.root not in roots[head.size]
    ]
    if not dissenters:
        return

    # The cosignature of a witness outweighs its journal. So does a replica of another execution.
    log = logs[0]
    execution = _name_execution(log)
    credible = {witness.owner for witness in dissenters if _name_execution(witness) == execution}
    credible = (credible & set(state.witnesses)) - log.cosigners
    if log.signed_size and 2 * len(credible) > len(state.members.nodes):
        size = max(cosigned_by_witness[witness].size for witness in dissenters)
        expected = f"the log that {_join(credible)} noted cosigning"
        log.add_rewrite("L2", Violation(Code.REWRITTEN, expected, "another root"), size - 1)
    else:
        yield (
            f"{_join({witness.owner for witness in dissenters})} noted cosigning another log of "
            f"{log.owner} than this one. Either that unsigned note or the log was changed."
        )


def _report_unread_journals(
    logs: Sequence[ReplicaAudit],
    state: ChainState,
    without_journal: Sequence[ReplicaAudit],
    *,
    is_any_cosigned: bool,
) -> Iterator[str]:
    """Yield a message if a finished log lacks cosignatures of witnesses without a journal.

    If a witness's journal is unavailable, only its cosignature can confirm the log.
    """
    owner = logs[0].owner
    cosigners = {node for log in logs for node in log.cosigners} - {owner}
    missing = set(state.witnesses) - cosigners - {owner}
    silent = [witness for witness in without_journal if witness.owner in missing]

    # A shared copy has no journals, and an owner that nobody hears gets no cosignatures.
    connected = [witness for witness in silent if _has_heard_at_end(witness, owner)]
    is_doubtful = len(connected) > len(cosigners)
    if not is_any_cosigned:
        # If all have rewritten their logs, only the journals show who was in touch.
        is_doubtful |= any(is_denied(witness.directory / WITNESS_STATE_FILE) for witness in silent)
    if state.ended and logs[0].signed_size and is_doubtful:
        yield (
            f"The newest checkpoint of {owner} is not cosigned by "
            f"{_join({witness.owner for witness in silent})}, whose journals cannot be read here. "
            "They may have been slow or unwilling, or the log was rewritten."
        )


def _has_heard_at_end(witness: ReplicaAudit, owner: NodeId) -> bool:
    """Whether a witness was still receiving messages from `owner` at the end of the run.

    The sign of that is the owner's cosignature on the witness's last checkpoint or, if the owner is
    not a witness itself, its verdict or vote in the witness's end block.
    """
    state = witness.state
    if state is None or not state.ended or owner in state.witnesses:
        return owner in witness.cosigners
    seal = block_at(witness.directory, state.height).seal
    return owner in {verdict.node for verdict in seal.verdicts} | {vote.node for vote in seal.votes}


def compare_with_copies(replicas: Sequence[ReplicaAudit], copies: Sequence[ReplicaAudit]) -> None:
    """Add a finding to each log that contradicts its owner's checkpoint in an external copy."""
    by_name = {replica.name: replica for replica in replicas}
    for copy in copies:
        log = by_name.get(copy.identity)
        # Anybody can write a copy, so only one with valid signatures says anything.
        if log is None or log.findings or copy.findings or copy.latest is None:
            continue
        head = copy.latest.note.checkpoint
        if any(
            twin.owner == copy.owner and has_root(twin.directory, head.size, head.root)
            for twin in replicas
        ):
            continue  # a checkpoint does not tell which of an owner's two logs it is of
        pin = KnownRoot(head.size, head.root, str(copy.latest.path))
        if violation := _find_contradiction(log, copy, pin):
            log.add_rewrite(pin.level, violation, min(pin.size - 1, log.tree.size))


def _find_contradiction(log: ReplicaAudit, copy: ReplicaAudit, pin: KnownRoot) -> Violation | None:
    size = min(pin.size, log.block_count)
    prefix = read_prefix(log.directory, size)
    if prefix is None:
        return pin.describe_rollback(size)
    if log.keys.launch_id != copy.keys.launch_id or find_divergence(log, copy) is not None:
        return None  # the comparison of blocks reports it
    ours, theirs = prefix.last.seal, block_at(copy.directory, size - 1).seal
    # All members must adopt another nonce, whereas a quorum can sign a truncated log again.
    if size < pin.size and ours.nonce == theirs.nonce:
        return pin.describe_rollback(size)
    if _is_other_continuation(ours, theirs, log.owner):
        is_same = hash_content(log.directory, size) == hash_content(copy.directory, size)
        return None if is_same else pin.describe_rewrite(prefix.root)
    return None if prefix.root == pin.root else pin.describe_rewrite(prefix.root)


def _is_other_continuation(ours: Seal, theirs: Seal, owner: NodeId) -> bool:
    """Whether two seals of one block can be from two resumed copies of a run.

    These have different nonces or, without any, different signatures from other hospitals than
    the owner, which cannot make those.
    """
    our_entries, their_entries = (
        [verdict for verdict in seal.verdicts if verdict.node != owner]
        + [vote for vote in seal.votes if vote.node != owner]
        for seal in (ours, theirs)
    )
    is_signed_again = bool(our_entries) and not any(entry in their_entries for entry in our_entries)
    return ours.nonce != theirs.nonce or is_signed_again


def _find_root(log: ReplicaAudit, size: int) -> Digest | None:
    if size == log.tree.size:  # as in a finished run, which is then not read again
        return log.tree.root()
    prefix = read_prefix(log.directory, size)
    return None if prefix is None else prefix.root


def _name_execution(replica: ReplicaAudit) -> tuple[Digest, Digest | None] | None:
    state = replica.state
    return None if state is None else (state.launch_id, state.restart_nonce)


def _join(nodes: Iterable[NodeId]) -> str:
    return ", ".join(sorted(nodes, key=natural_sort_key))
