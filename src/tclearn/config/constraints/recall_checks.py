"""Checks the `recall` section, and faults with stolen keys, against the rest of a scenario.

A recall rolls the ledger's model back to an earlier one, after harm or a stolen key is discovered.
"""

from collections.abc import Iterator, Sequence

from tclearn.crypto.keys.identity import NodeId

from ..faults import Fault, Poison
from ..mistakes import Problem
from ..names.name_checks import unknown_hospital
from ..schema.notices import MembershipChange, Notice, Replace, Rotate
from ..schema.recalls import RecallSection


def problems_in_recall(
    recall: RecallSection | None, hospitals: Sequence[NodeId]
) -> Iterator[Problem]:
    """Check that the hospitals exist."""
    if recall is None:
        return
    hospital_names = frozenset(hospitals)
    for index, name in enumerate(recall.trust):
        yield from unknown_hospital(("recall", "trust", index), name, hospital_names)
    for index, report in enumerate(recall.reported):
        for place, name in enumerate(report.to):
            yield from unknown_hospital(
                ("recall", "reported", index, "to", place), name, hospital_names
            )


def problems_in_thefts(faults: Sequence[Fault], notices: Sequence[Notice]) -> Iterator[Problem]:
    """Check that a hospital whose key is stolen requests no change of key, membership or trust."""
    changing = {
        notice.hospital
        for notice in notices
        if isinstance(notice, MembershipChange | Rotate | Replace)
    }
    for index, fault in enumerate(faults):
        if not isinstance(fault, Poison) or not fault.stolen_key:
            continue
        path = ("faults", index, "stolen_key")
        if fault.hospital in changing:
            yield path, f"'{fault.hospital}' also changes its key or membership; remove that notice"
