"""The result of an audit by replay: findings, skipped checks with reasons, and counters."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit.finding import Finding
from tclearn.ledger.audit.replica import FINDING_COUNT_MAX
from tclearn.ledger.errors import Violation

ReplayLevel = Literal["L4", "L5"]
"""L4 judges the candidates again; L5 does that and replays the run."""
Progress = Callable[[str, int, int], None]
"""Receives the current task, the work done, and the total."""


@dataclass(slots=True)
class ReplayCounters:
    """How much was checked."""

    verdicts: int = 0
    """Signed verdicts compared with what their signers should have said, over all replicas."""
    verdicts_skipped: int = 0
    """Signed verdicts that could not be: on notices, or on a file that cannot be read."""
    validations: int = 0
    """Validations run for them; replicas of one chain share theirs."""
    blocks: int = 0
    """Recorded blocks compared with those of the replay, over all replicas."""
    trainings: int = 0
    """Updates that were trained again from the committed records."""


@dataclass(frozen=True, slots=True)
class ReplayReport:
    """The result of an audit by replay."""

    findings: tuple[Finding, ...]
    """The findings in order; at most `FINDING_COUNT_MAX` per replica."""
    unchecked: tuple[str, ...]
    """The checks that could not be made, with reasons. They show neither fault nor soundness."""
    counters: ReplayCounters


@dataclass(slots=True)
class ReplayReportBuilder:
    """Collects a report during an audit."""

    counters: ReplayCounters = field(default_factory=ReplayCounters)
    _findings: list[Finding] = field(default_factory=list)
    _unchecked: dict[str, None] = field(default_factory=dict)
    _finding_counts: dict[str | None, int] = field(default_factory=dict)

    def find(
        self,
        level: ReplayLevel,
        violation: Violation,
        *,
        node: str | None,
        height: int | None,
        file: str,
        offset: int | None = None,
        culprits: tuple[NodeId, ...] = (),
    ) -> None:
        """Keep a finding; of one replica, only the first ones.

        Args:
            level: The level that saw it.
            violation: The violation.
            node: The replica, by the name of its folder; None for what replicas share.
            height: Height of the block, where there is one.
            file: The file, relative to the run.
            offset: Where in it, in bytes.
            culprits: The signers of the false statement.
        """
        self._finding_counts[node] = self._finding_counts.get(node, 0) + 1
        if self._finding_counts[node] <= FINDING_COUNT_MAX:
            code, expected, actual = violation.code, violation.expected, violation.found
            place = (code, level, node, height, file, offset)
            finding = Finding(*place, expected, actual, culprits)
            self._findings.append(finding)

    def leave(self, sentence: str) -> None:
        """Record a check that could not be made; repetitions are dropped."""
        self._unchecked[sentence] = None

    def report(self) -> ReplayReport:
        """The report so far."""
        return ReplayReport(tuple(self._findings), tuple(self._unchecked), self.counters)
