"""Reports what an audit could not check, such as missing replicas or uncovered blocks.

A replica cannot show what was removed from it. The chain names the replicas that must exist. A
checkpoint, an anchor or a policy fixes a log up to its size. Every remaining gap is reported.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from tclearn.consensus.proofs.certificate import OWN
from tclearn.crypto.keys.identity import NodeId, natural_sort_key

from ..format.genesis import KEYS_FROM_SECRET, KEYS_FROM_SEED
from ..storage.folder_names import replica_name
from ..transparency.anchor import Anchor
from ..transparency.policy import Policy
from .chains import Chains
from .compare import find_policy_violation
from .finding import Coverage, Level, ReplicaReport
from .options import AuditOptions
from .other_files import find_denied
from .reading import ReplicaScan
from .replica import ReplicaAudit
from .summary import ALL_RESULTS, describe_stated
from .target import AuditTarget

FIRST_RECOMPUTED_FORMAT = 4
"""The first ledger format whose results later versions reproduce."""

_POISON = "An intact ledger can hold a poisoned model, because poison can pass a vote."
_AS_CLAIMED = "Training and validation were not rerun. The scores are as claimed by their signers"
NOT_JUDGED = f"{_AS_CLAIMED}; --level L5 checks them."
"""The caveat of an audit below level L4, which recomputes no scores."""
_NEEDS_FOLDER = f"{_AS_CLAIMED}; a check needs the run's whole folder and its data."
_NEEDS_RELEASE = f"{_AS_CLAIMED}; a check needs the release that wrote them."
NOT_REPLAYED = "Training was not rerun. The models are as submitted; --level L5 checks them."
NOT_CONFIRMED = "The recomputation did not confirm all scores and training; some may be false."
_NO_ANCHOR = (
    "No external anchor was given (--anchor). A ledger replaced under new keys, or rewritten by a"
    " quorum, would not be detected."
)
_SEED_KEYS = (
    "All keys derive from the scenario's seed, so the operator of this run could have forged any"
    " signature."
)
_OPERATOR_KEYS = (
    "All keys derive from one random secret, so the operator of this run could have forged any"
    " signature."
)
_ALONE = "Only one replica was audited. A fork or an equivocation would not be detected."
_GIVEN_ONLY = (
    "Only the given replicas were audited. A fork or an equivocation in another one would not be"
    " detected."
)
_NO_FILES = (
    "The model, proof and evidence files are not next to this replica and were not checked. Audit"
    " the whole run, or use --level L2."
)
LOCKED = (
    "The model, proof and evidence files are encrypted and were not checked. Ask a member for"
    " files.key."
)
_CUSTOM_PROTOCOL = (
    "The consensus protocol is not built in. Two messages in one phase and round prove their "
    "signer faulty; other violations of the protocol would not be detected."
)
_NOT_CHECKED = {
    Level.L0: "Only the framing was checked, not the content of the blocks.",
    Level.L1: (
        "Signatures and certificates were not checked, except those of a fork. Anybody could have "
        "written these blocks."
    ),
    Level.L2: "The model files were not compared with the chain.",
}
FORGERY_LIMITS: Mapping[str, str] = {
    _SEED_KEYS: "Whoever ran the simulation, or guesses its seed, could forge any signature.",
    _OPERATOR_KEYS: "Whoever ran the simulation could have forged any signature.",
}
"""By caveat, a short form of the warning that whoever ran the simulation has all keys."""
GENERAL_LIMITS = frozenset({*FORGERY_LIMITS, describe_stated(ALL_RESULTS)})
"""The caveats that say nothing about a particular ledger."""
USUAL_LIMITS: Mapping[str, str] = {
    NOT_JUDGED: "scores and training (--level L5)",
    _NEEDS_FOLDER: "scores and training, which need the whole run",
    _NEEDS_RELEASE: "scores and training, which need the release that wrote them",
    NOT_REPLAYED: "training (--level L5)",
    NOT_CONFIRMED: "the scores and training that could not be recomputed",
    _NO_ANCHOR: "a replaced ledger (--anchor)",
    _POISON: "poisoned models",
}
"""A short form of each caveat that many audits have, the most important first."""
_COVERAGE_GAPS: Mapping[str, Callable[[Coverage], int | None]] = {
    "No checkpoint covers {}. Blocks or verdicts could have been deleted unnoticed.": (
        lambda coverage: coverage.checkpoint
    ),
    "The anchor does not cover {}.": lambda coverage: coverage.anchor,
    "No checkpoint that satisfies the policy covers {}.": lambda coverage: coverage.policy,
}
"""The message for each kind of gap, and a function that gives the number of covered blocks."""


def missing_replicas(chains: Chains, folders: Iterable[str]) -> tuple[NodeId, ...]:
    """Current and former members without a folder, sorted; a twin's folder does not count."""
    members = {node for chain in chains.admissible for node in chain.members}
    folder_names = set(map(replica_name, folders))
    missing = (node for node in members if replica_name(node) not in folder_names)
    return tuple(sorted(missing, key=natural_sort_key))


def measure_coverage(
    replica: ReplicaAudit, level: Level, anchor: Anchor | None, policy: Policy | None
) -> Coverage:
    """Count how many of a replica's blocks its checkpoint, the anchor and the policy cover.

    Whether they match the blocks is checked elsewhere, where a contradiction is a finding.
    """
    if level < Level.L1:
        return Coverage()
    checkpoint_size = replica.signed_size
    anchor_size = None
    if anchor is not None:
        sizes = (head.size for head in anchor.replicas if head.replica == replica.name)
        anchor_size = next(sizes, 0)
    meets_policy = policy is not None and find_policy_violation(replica, policy) is None
    return Coverage(
        checkpoint=checkpoint_size,
        anchor=anchor_size,
        policy=checkpoint_size if meets_policy else None,
    )


def describe_gaps(
    reports: Sequence[ReplicaReport],
    missing: Sequence[NodeId],
    *,
    without_files: bool,
    locked: bool = False,
) -> Iterator[str]:
    """Yield a message for each requested check that could not be made.

    Args:
        reports: The replicas that are present.
        missing: The nodes whose replicas are missing.
        without_files: Whether the files that the chain names were requested and are missing.
        locked: Whether they are present but encrypted.
    """
    if without_files:
        yield LOCKED if locked else _NO_FILES
    if missing:
        yield (
            f"There is no replica of {', '.join(missing)}. A fork in a missing replica would not be"
            " detected."
        )
    for template, read_size in _COVERAGE_GAPS.items():
        names_by_start: dict[int, list[str]] = {}
        for report in reports:
            covered_size = read_size(report.covered)
            if covered_size is not None and covered_size < report.size:
                names_by_start.setdefault(covered_size, []).append(report.node)
        for start, names in sorted(names_by_start.items()):
            since = f" from block {start} on" if start else ""
            yield template.format(_name_replicas(names, len(reports)) + since)
    yield from _report_copies(reports)


def describe_unknown_owners(replicas: Sequence[ReplicaAudit]) -> Iterator[str]:
    """Yield a message for each replica that cannot be attributed to a hospital."""
    for replica in replicas:
        if replica.has_unknown_owner:
            yield (
                f"The owner of {replica.name} is unknown, because it has no signed checkpoint. "
                "If it is a member's replica, name the folder after that hospital."
            )


def _report_copies(reports: Sequence[ReplicaReport]) -> Iterator[str]:
    """Name the replicas that are byte-identical to another and have no checkpoint of their own.

    Two hospitals may have the same bytes if both received the same votes, or one caught up from the
    other. Each has then signed its own log.
    """
    reports_by_root: dict[str, list[ReplicaReport]] = {}
    for report in reports:
        if report.size:
            reports_by_root.setdefault(report.root, []).append(report)
    for duplicates in reports_by_root.values():
        signers = [report.node for report in duplicates if report.covered.checkpoint]
        for duplicate in duplicates:
            if duplicate.covered.checkpoint == 0 and signers:
                yield (
                    f"{duplicate.node} is byte-identical to {signers[0]} and has no checkpoint."
                    " It may be a copy that replaces a deleted replica."
                )


def not_ruled_out(target: AuditTarget, scan: ReplicaScan, options: AuditOptions) -> Iterator[str]:
    """Yield a caveat for each kind of fraud that levels L0 to L3 cannot rule out.

    A recomputation at level L4 or L5 may remove some of them.
    """
    geneses = [chain.genesis for chain in scan.chains.admissible]
    if any(genesis.keys == KEYS_FROM_SEED for genesis in geneses):
        yield _SEED_KEYS
    if any(genesis.keys == KEYS_FROM_SECRET for genesis in geneses):
        yield _OPERATOR_KEYS
    if any(genesis.protocol == OWN for genesis in geneses):
        yield _CUSTOM_PROTOCOL
    yield from _report_few_witnesses(scan.originals, options.level)
    yield _POISON

    # The remaining limits depend on how the audit was called, so the auditor can lift them.
    if options.anchor is None:
        yield _NO_ANCHOR
    if Level.L0 < options.level < Level.L3:
        yield _NOT_CHECKED[options.level]
    if not target.is_whole_run:
        yield _NEEDS_FOLDER
    elif any(genesis.format.number < FIRST_RECOMPUTED_FORMAT for genesis in geneses):
        yield _NEEDS_RELEASE
    else:
        yield NOT_JUDGED
    if target.is_single_replica:
        yield _GIVEN_ONLY if scan.copies else _ALONE
    else:
        yield describe_stated(ALL_RESULTS)


def describe_unfinished(scan: ReplicaScan, level: Level) -> Iterator[str]:
    """Yield messages that explain why replicas are not known to reach their end block."""
    if level is Level.L0:
        yield _NOT_CHECKED[level]
    names_by_height: dict[int, list[str]] = {}
    for replica in scan.replicas:
        if find_denied(replica.directory) is not None:
            continue  # its end is unknown, and another message says why
        if replica.torn is not None:
            kind = "a damaged" if replica.torn.damaged else "an unfinished"
            yield (
                f"{replica.name} ends in {replica.torn.size_bytes} bytes of {kind} record that no"
                " checkpoint covers. The cause may be a crash or a truncation."
            )
        elif replica.is_cut_short and replica.state is not None and not replica.state.ended:
            yield f"{replica.name} could not be checked after height {replica.state.height}."
        elif replica.state is not None and not replica.state.ended:
            names_by_height.setdefault(replica.state.height, []).append(replica.name)
        elif replica.tree.size == 0:
            yield f"{replica.name} contains no block."
    for height, names in sorted(names_by_height.items()):
        where = _name_replicas(names, len(scan.replicas))
        yield (
            f"There is no end block after block {height} in {where}. The cause may"
            " be a halt, a hospital that stayed offline, an unfinished run, or a truncated ledger."
        )


def _name_replicas(names: Sequence[str], total: int) -> str:
    if len(names) == 1:
        return f"the replica of {names[0]}"
    return "any replica" if len(names) == total else f"the replicas of {', '.join(names)}"


def _report_few_witnesses(replicas: Sequence[ReplicaAudit], level: Level) -> Iterator[str]:
    """Yield caveats if only some members are witnesses, or too few have cosigned a log.

    That changes no verdict: witnesses may be offline, and an owner cannot make them sign.
    """
    states = (replica.state for replica in replicas if replica.state is not None)
    state = max(states, key=lambda state: state.height, default=None)
    if state is not None and len(state.witnesses) < len(state.members.nodes):
        yield (
            f"The genesis limits the witnesses to {len(state.witnesses)} of "
            f"{len(state.members.nodes)} members: {', '.join(state.witnesses)}. With their help, a "
            "hospital could have shown different logs, or removed checkpoints."
        )
    owners = [log.name for log in replicas if log.cosigners and not log.is_witnessed]
    if owners and level >= Level.L2:
        yield (
            f"Too few witnesses (other hospitals) signed the latest hash of {', '.join(owners)}, "
            "so a second history is not ruled out. More than two thirds are needed."
        )
