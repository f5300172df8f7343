"""The governance requests of a scenario file, called "notices", and the rounds they start in."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Annotated, Final, Literal, TypeAlias

from pydantic import Field

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId

from .fields import (
    PATH_MAX,
    FractionPpm,
    HospitalRef,
    Line,
    Listed,
    Round,
    Section,
    yaml_default,
)
from .quorum_sets import build_quorum_sets
from .sections import QuorumSetSection

NOTICES_MAX: Final = 10_000
ANSWER_SUFFIXES: Final = (".csv", ".tsv", ".txt")
"""The suffixes of answer files."""
REASON_MAX: Final = 200
"""The longest reason, in characters."""


class NoticeSection(Section):
    """The keys of every notice."""

    hospital: HospitalRef
    """The requesting hospital."""

    from_round: Round
    """The first round of the request; it is repeated until the coalition decides."""

    reason: Annotated[Line, Field(max_length=REASON_MAX)] = ""
    """A reason of at most 200 characters, recorded on the ledger."""

    against: Annotated[tuple[HospitalRef, ...], Listed] = ()
    """The hospitals that vote against the request."""


class MembershipChange(NoticeSection):
    """A notice that changes the members or their quorum sets."""

    quorum_sets: Mapping[str, QuorumSetSection] = Field(default={})
    """With the `quorum-sets` rule, new quorum sets by member or under `default`; other members keep
    theirs."""


class Join(MembershipChange):
    """A hospital becomes a member."""

    kind: Literal["join"]
    """The hospital asks to join; until then it only reads the ledger."""


class Leave(MembershipChange):
    """A member leaves."""

    kind: Literal["leave"]
    """The hospital leaves the coalition, and can still read the ledger."""


class Rotate(NoticeSection):
    """A member changes its key."""

    kind: Literal["rotate"]
    """The hospital changes its key, and signs the request with the old one."""


class Replace(NoticeSection):
    """A member that has lost its key gets a new one."""

    kind: Literal["replace"]
    """The hospital has lost its key. The others learn the new key outside the ledger and vote on
    it."""


class Trust(MembershipChange):
    """A member changes its quorum set."""

    kind: Literal["trust"]
    """The hospital changes its quorum set; with the `quorum-sets` rule only."""


class Return(NoticeSection):
    """A quarantined member asks to be readmitted."""

    kind: Literal["return"]
    """The hospital asks to lead and contribute again after a quarantine."""


class Withdraw(NoticeSection):
    """Patients withdraw their consent."""

    kind: Literal["withdraw"]
    """The hospital drops random training rows. The top-level key `withdraw` removes whole
    patients."""

    fraction_ppm: FractionPpm = Field(default=yaml_default("20 %"), alias="fraction")
    """The fraction of its remaining training rows to drop; at least one row."""


class Unlearn(NoticeSection):
    """A hospital asks to remove withdrawn patients from the model."""

    kind: Literal["unlearn"]
    """The hospital requests a rollback to the last model from before its withdrawn patients' data
    arrived. The `reason` is not recorded."""


class RollBack(NoticeSection):
    """A hospital revalidates the accepted models, and requests a rollback of a bad one."""

    kind: Literal["roll-back"]
    """The hospital validates the accepted models again on the shared and local validation sets, and
    requests a rollback of the first that fails and all later ones."""


class Opinion(NoticeSection):
    """An expert's rating of the global model."""

    kind: Literal["opinion"]
    """The hospital's experts rate the global model."""

    rating_ppm: FractionPpm | None = Field(default=None, alias="rating")
    """The rating; by default the model's score on the experts' own patients
    (`data.expert_fraction`), or else on the hospital's local validation set L."""

    answers: Annotated[Line, Field(max_length=PATH_MAX)] | None = None
    """A CSV file with the columns `height` and `rating`. Each row becomes an opinion once the
    model of that height is accepted."""


Notice: TypeAlias = Annotated[
    Join | Leave | Rotate | Replace | Trust | Return | Withdraw | Unlearn | RollBack | Opinion,
    Field(discriminator="kind"),
]
QuorumSets: TypeAlias = Mapping[NodeId, QuorumSet]
"""The quorum set of each member."""


def founders_of(hospitals: Sequence[NodeId], notices: Iterable[Notice]) -> tuple[NodeId, ...]:
    """The founding members: all hospitals except those whose first notice is to join."""
    first: dict[NodeId, Notice] = {}
    for notice in sorted(notices, key=lambda notice: notice.from_round):
        if isinstance(notice, Join | Leave):
            first.setdefault(notice.hospital, notice)
    return tuple(hospital for hospital in hospitals if not isinstance(first.get(hospital), Join))


def declared_after(change: MembershipChange, before: QuorumSets) -> QuorumSets:
    """The quorum sets after a change that declares some; other members keep theirs."""
    members = before.keys() | {change.hospital}
    if isinstance(change, Leave):
        members.remove(change.hospital)
    unchanged = {member: before[member] for member in sorted(members) if member in before}
    return unchanged | build_quorum_sets(change.quorum_sets, sorted(members))
