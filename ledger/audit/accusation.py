"""Evidence that the audit has put together from the signatures in blocks, before it is verified.

Several checks produce accusations while the replicas are read. `convictions` verifies them at the
end, and only then is a hospital named.
"""

from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId

from ..evidence.files import Evidence
from .finding import Finding
from .replica import ReplicaAudit


@dataclass(frozen=True, slots=True)
class Accusation:
    """Evidence against one hospital, which is reported only if it yields a conviction."""

    node: NodeId
    """The accused hospital."""
    evidence: Evidence
    name: str
    """The name of the evidence file, without its suffix."""
    finding: Finding
    """The finding to report: where the statements are, and what is wrong with them."""
    judge: ReplicaAudit
    """A certified replica. Its chain supplies the keys against which the evidence is verified."""
