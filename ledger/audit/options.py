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
    """Records it checked."""
    root: Digest
    """Root of the log over them."""
    source: str
    """The report that says so."""


@dataclass(frozen=True, slots=True)
class AuditOptions:
    """How an audit is done; the default needs nothing but the run."""

    level: Level = Level.L3
    """How far to go; levels above L3 are the scenarios' to run."""
    thread_count: int = 1
    """Threads that verify signatures."""
    copies: tuple[Path, ...] = ()
    """Ledger directories kept elsewhere, compared with those of the run."""
    anchor: Anchor | None = None
    """What was seen of the run earlier, and kept elsewhere."""
    anchor_source: str = "the anchor"
    """Where it was kept, for findings."""
    policy: Policy | None = None
    """Which witnesses must have cosigned the newest checkpoint of each replica."""
    resume: Mapping[str, Resume] = field(default_factory=dict)
    """Where earlier audits ended, by the name of the replica."""
