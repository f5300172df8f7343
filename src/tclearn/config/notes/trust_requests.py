"""The note on a `trust` request that the hospitals are certain to reject."""

from collections.abc import Iterator

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId

from ..scenario import Scenario
from ..schema.notices import MembershipChange, Trust
from ..schema.quorum_sets import build_quorum_sets


def note_trust_requests(scenario: Scenario) -> Iterator[str]:
    """Yield a note for each `trust` request that would change another member's quorum set."""
    changes = [notice for notice in scenario.notices if isinstance(notice, MembershipChange)]
    not_permanent = {change.hospital for change in changes if not isinstance(change, Trust)}
    permanent = set(scenario.hospitals) - not_permanent

    # Which changes pass, and in which order, shows only in the run.
    possible: set[tuple[NodeId, QuorumSet]] = set()
    for change in changes:
        affected = {change.hospital} if isinstance(change, Trust) else permanent
        possible.update(build_quorum_sets(change.quorum_sets, affected).items())
    possible.update(build_quorum_sets(scenario.protocol.quorum_sets, permanent).items())

    for change in changes:
        asked = build_quorum_sets(change.quorum_sets, permanent - {change.hospital})
        if not possible.issuperset(asked.items()):
            yield (
                f"the trust request of {change.hospital} will be rejected, because a hospital can "
                f"change only its own quorum set; give only '{change.hospital}' under its "
                "quorum_sets, and write one request for each hospital"
            )
