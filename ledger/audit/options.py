"""Options of an audit: its level, external copies, and where an earlier audit ended."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from tclearn.crypto.digest import Digest

from ..transparency.anchor import Anchor
from ..transparency.policy import Policy
from .finding import Level


@dataclass(frozen=True, slots=True)
class Resume:
    """Where an earlier audit of a replica ended."""

    size: int
    """The number of records that the earlier audit checked."""
    root: Digest
    """The Merkle root over the checked records."""
    source: str
    """The location of the earlier audit's report."""
    chain_head: Digest | None = None
    """The core hash of the last checked record."""
    content: Digest | None = None
    """The digest of the checked blocks without signatures, if the run could still be resumed."""


@dataclass(frozen=True, slots=True)
class AuditOptions:
    """The options of an audit; the default needs only the run."""

    level: Level = Level.L3
    """The level to audit; `analysis.replay` runs the levels above L3."""
    thread_count: int = 1
    """Threads that verify signatures."""
    copies: tuple[Path, ...] = ()
    """Ledger directories kept elsewhere, compared with those of the run."""
    anchor: Anchor | None = None
    """An earlier state of the run that was kept elsewhere."""
    anchor_source: str = "the anchor"
    """The location of the anchor, as findings name it."""
    policy: Policy | None = None
    """The witnesses that must have cosigned the newest checkpoint of each replica."""
    resume: Mapping[str, Resume] = field(default_factory=dict)
    """The end of an earlier audit, by the name of the replica."""
    tolerance_ppm: int | None = None
    """At level L5, the largest accepted distance between a stored model and the retrained one, in
    millionths of the round's step; None if they must be equal bit for bit."""
