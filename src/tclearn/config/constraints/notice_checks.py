"""Checks the `notices` of a scenario against its hospitals, rounds and protocol.

A notice is a request that a hospital puts on the ledger, for example to join, to leave, to change
its quorum set (`trust`), to replace a lost key, or to record its experts' opinion of a model.
"""

from collections.abc import Collection, Iterator, Sequence

from tclearn.crypto.keys.identity import NodeId

from ..mistakes import Path, Problem
from ..names.name_checks import unknown_hospital
from ..schema.notices import (
    ANSWER_SUFFIXES,
    Join,
    Leave,
    MembershipChange,
    Notice,
    Opinion,
    Replace,
    Rotate,
    Trust,
    founders_of,
)
from ..schema.quorum_sets import DEFAULT
from ..schema.sections import ProtocolSection
from .checks import problems_in_quorum_sets


def problems_in_notices(
    notices: Sequence[Notice], hospitals: Sequence[NodeId], rounds: int, protocol: ProtocolSection
) -> Iterator[Problem]:
    """Check that notices name existing hospitals and rounds, and fit the quorum rule."""
    hospital_names = frozenset(hospitals)
    if hospitals and not founders_of(hospitals, notices):
        yield ("notices",), "every hospital joins later; at least one must be a founding member"
    for index, notice in enumerate(notices):
        path: Path = ("notices", index)
        yield from unknown_hospital((*path, "hospital"), notice.hospital, hospital_names)
        for place, name in enumerate(notice.against):
            yield from unknown_hospital((*path, "against", place), name, hospital_names)
        if notice.from_round > rounds:
            problem = f"at most {rounds}, found {notice.from_round}"
            yield (*path, "from_round"), f"expected a round of the run, {problem}"
        if isinstance(notice, Join | Leave) and notice.hospital == protocol.authority:
            yield (
                (*path, "hospital"),
                f"'{notice.hospital}' is the authority and must stay a member",
            )
        if isinstance(notice, Opinion) and notice.answers is not None:
            yield from _problems_in_answers((*path, "answers"), notice, notices)
        if isinstance(notice, Replace):
            yield from _problems_in_lost_key(path, notice, notices, protocol)
        if isinstance(notice, MembershipChange):
            yield from _problems_in_trust(path, notice, hospital_names, protocol)


def _problems_in_answers(
    path: Path, notice: Opinion, notices: Sequence[Notice]
) -> Iterator[Problem]:
    if not str(notice.answers).lower().endswith(ANSWER_SUFFIXES):
        yield path, f"expected a file whose name ends in {', '.join(ANSWER_SUFFIXES)}"
    if notice.rating_ppm is not None:
        yield path, "give either a rating or an answer file"
    if (
        sum(isinstance(other, Opinion) and other.hospital == notice.hospital for other in notices)
        > 1
    ):
        yield path, f"'{notice.hospital}' has other opinions; put them all into this file"


def _problems_in_lost_key(
    path: Path, notice: Replace, notices: Sequence[Notice], protocol: ProtocolSection
) -> Iterator[Problem]:
    """Check that the lost key is unambiguous: the hospital changes no other key or membership."""
    name = notice.hospital
    if name == protocol.authority:
        yield (*path, "hospital"), f"'{name}' is the authority and must keep its key"
    others = (other for other in notices if other is not notice and other.hospital == name)
    if any(isinstance(other, MembershipChange | Rotate | Replace) for other in others):
        yield (*path, "hospital"), f"'{name}' loses its key; remove its other changes of membership"


def _problems_in_trust(
    path: Path, notice: MembershipChange, hospitals: Collection[str], protocol: ProtocolSection
) -> Iterator[Problem]:
    has_quorum_sets = protocol.rule == "quorum-sets"
    if isinstance(notice, Trust) and not has_quorum_sets:
        yield (*path, "kind"), f"'trust' requires rule 'quorum-sets', found '{protocol.rule}'"
    elif has_quorum_sets and not notice.quorum_sets:
        yield (*path, "quorum_sets"), "missing; give the quorum sets after the change"
    elif (
        has_quorum_sets
        and not isinstance(notice, Leave)
        and not {notice.hospital, DEFAULT} & notice.quorum_sets.keys()
    ):
        missing = f"missing '{notice.hospital}'; give its quorum set or a default"
        yield (*path, "quorum_sets"), missing
    elif notice.quorum_sets and not has_quorum_sets:
        yield (*path, "quorum_sets"), f"requires rule 'quorum-sets', found '{protocol.rule}'"
    yield from problems_in_quorum_sets((*path, "quorum_sets"), notice.quorum_sets, hospitals)
