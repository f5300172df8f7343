"""Finds the height and the first field at which two chains diverge."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import zip_longest
from pathlib import Path

from tclearn.ledger.audit.owners import identify_replica
from tclearn.ledger.audit.target import AuditTarget
from tclearn.simulation.runs.stored.walk import BrokenBlock, ChainStep, walk

from .divergence import Divergence, first_divergence
from .seal_change import find_seal_change


@dataclass(frozen=True, slots=True)
class ReplicaDivergence:
    """The common prefix of two replicas, and the place where they diverge."""

    replica: str
    """The owners of the two replicas."""
    common_height: int
    """The last height at which they hold the same block; -1 where they share no genesis."""
    height: int | None
    """The first height at which they differ; None where they do not."""
    sentence: str
    """The result in words."""
    field: Divergence | None = None
    """The first differing field of the two blocks at `height`."""
    compared: bool = True
    """Whether both replicas have blocks, and could be read to the end of the shorter one."""


def common_replicas(first: AuditTarget, second: AuditTarget) -> Iterator[tuple[Path, Path]]:
    """Yield the pairs of replicas to compare: each hospital's two, or the two single ones given."""
    if first.is_single_replica and second.is_single_replica:
        yield first.replicas[0], second.replicas[0]
        return
    for name, folder in first.folders.items():
        if name in second.folders:
            yield folder, second.folders[name]


def list_unpaired(first: AuditTarget, second: AuditTarget) -> Iterator[ReplicaDivergence]:
    """Yield a result for each replica that only one of two runs has."""
    if first.is_single_replica or second.is_single_replica:
        return
    for ours, theirs in ((first, second), (second, first)):
        for name in (name for name in ours.folders if name not in theirs.folders):
            sentence = f"{theirs.root} has no replica of {name}, so it was not compared"
            yield ReplicaDivergence(name, -1, None, sentence, compared=False)


def diff_replicas(first: Path, second: Path) -> ReplicaDivergence:
    """Find where two replicas diverge, or else the first seal that was changed in one of them.

    Raises:
        StoreError: A replica cannot be read.
    """
    fork = find_fork_point(first, second)
    change = find_seal_change(first, second, fork.common_height)
    if change is None:
        return fork
    sentence = f"the replicas of {fork.replica} differ in block {change.height}: {change.words}"
    if fork.height is not None or not fork.compared:
        return replace(fork, sentence=f"{fork.sentence}; before that, {sentence}")
    return ReplicaDivergence(fork.replica, change.height - 1, change.height, sentence, change.field)


def find_fork_point(first: Path, second: Path) -> ReplicaDivergence:
    """Find the first block in which two replicas differ.

    Raises:
        StoreError: A replica cannot be read.
    """
    name = " and ".join(dict.fromkeys(map(identify_replica, (first, second))))
    common = -1
    for step, other in zip_longest(walk(first), walk(second)):
        if isinstance(step, BrokenBlock):
            return _describe_damage(name, first, step)
        if isinstance(other, BrokenBlock):
            return _describe_damage(name, second, other)
        if step is None or other is None:
            where = first if step is None else second
            if common < 0:
                sentence = f"{where} contains no block that can be compared"
                return ReplicaDivergence(name, common, None, sentence, compared=False)
            sentence = f"are the same up to height {common}, where that of {where} ends"
            return ReplicaDivergence(name, common, None, f"the chains of {name} {sentence}")
        if step.core_hash != other.core_hash:
            return _describe_fork(name, common, step, other)
        common += 1
    if common < 0:
        return ReplicaDivergence(
            name, common, None, f"{name}: neither contains a block", compared=False
        )
    return ReplicaDivergence(
        name, common, None, f"the chains of {name} are the same, height {common}"
    )


def _describe_damage(name: str, replica: Path, broken: BrokenBlock) -> ReplicaDivergence:
    sentence = (
        f"the chains of {name} cannot be compared from height {broken.height} on: {replica} is "
        f"damaged there ({broken.violation.code}); see tclearn audit"
    )
    return ReplicaDivergence(name, broken.height - 1, None, sentence, compared=False)


def _describe_fork(name: str, common: int, one: ChainStep, other: ChainStep) -> ReplicaDivergence:
    divergence = first_divergence(one.block.core, other.block.core)
    if common < 0:
        sentence = "the ledgers have no block in common: they begin with different genesis blocks"
        if divergence is not None and divergence.field != "body.run":  # a digest explains nothing
            sentence += f", where {divergence}"
        return ReplicaDivergence(name, common, 0, sentence, divergence)
    field = "" if divergence is None else f": {divergence}"
    sentence = f"the chains of {name} diverge at height {common + 1}{field}"
    return ReplicaDivergence(name, common, common + 1, sentence, divergence)
