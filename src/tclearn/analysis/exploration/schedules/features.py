"""Extracts a statement's round, values and protocol stage, all that the guided search uses."""

from dataclasses import dataclass, field

from tclearn.consensus.proofs.forensics import contradiction
from tclearn.consensus.statements import (
    Confirm,
    Externalized,
    Nominate,
    OwnStatement,
    PbftStatement,
    Prepare,
    Statement,
    Verdict,
    kind_of,
    values_of,
)
from tclearn.crypto.digest import Digest, sha256

Milestone = tuple[str, Digest]
"""A stage of the protocol that a value has reached."""


@dataclass(frozen=True, slots=True, eq=False)
class Features:
    """The round, values and milestones of a statement.

    Equal statements share one `Features` object, so these are compared by identity.
    """

    statement: Statement
    round: int
    """The statement's view, ballot counter or round; 0 if it has none."""
    values: frozenset[Digest]
    """The values that the statement supports."""
    milestones: frozenset[Milestone]
    """The protocol stages that these values have reached at the signer."""
    key: int
    """A hash of the statement that is equal in all processes."""
    _contradictions: dict["Features", str | None] = field(default_factory=dict)

    def contradicts(self, earlier: "Features") -> str | None:
        """Return the reason why no honest hospital signs both statements, or None if one may."""
        if earlier not in self._contradictions:
            self._contradictions[earlier] = contradiction(earlier.statement, self.statement)
        return self._contradictions[earlier]


class FeatureTable(dict[Statement, Features]):
    """The features of every statement that was looked up."""

    def __missing__(self, statement: Statement) -> Features:
        milestones = frozenset(_milestones(statement))
        key = int.from_bytes(sha256(repr(statement).encode())[:7])
        features = Features(statement, _round(statement), values_of(statement), milestones, key)
        self[statement] = features
        return features


def _round(statement: Statement) -> int:
    if isinstance(statement, PbftStatement):
        return statement.view
    if isinstance(statement, OwnStatement):
        return statement.round
    if isinstance(statement, Prepare | Confirm):
        return statement.ballot.counter
    return statement.high_counter if isinstance(statement, Externalized) else 0


def _milestones(statement: Statement) -> list[Milestone]:
    if isinstance(statement, Nominate):
        voted = [("nominate", value) for value in statement.votes]
        return voted + [("nominated", value) for value in statement.accepted]
    if isinstance(statement, Prepare):
        stages = {
            "prepare": statement.ballot,
            "prepared": statement.prepared,
            "superseded": statement.prepared_prime,
            "commit": statement.ballot if statement.commit_counter else None,
        }
        return [(stage, ballot.value) for stage, ballot in stages.items() if ballot is not None]
    if isinstance(statement, Verdict):
        return [("accept" if statement.accept else "reject", statement.candidate)]
    return [(kind_of(statement), value) for value in values_of(statement)]
