"""What a single member reads. A leader receives more than the others, so all members are tried."""

from collections.abc import Iterator

from tclearn.config.faults import hospital_of
from tclearn.crypto.channel import SessionKeys
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit.target import replica_directories
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.wiretap import Content, Wiretap, readable

from .knowledge import Knowledge
from .on_disk import epochs_of


def most_updates_read(tap: Wiretap, coalition: Coalition, directory: RunDirectory) -> int:
    """Return the largest number of other hospitals' updates that one member opens."""
    epochs = {tuple(epochs_of(each)) for each in replica_directories(directory.path)} - {()}
    counts = []
    for node in coalition.nodes:
        knowledge = Knowledge(coalition, frozenset([node]), tuple(epochs))
        knowledge.read(_messages(tap, node))
        counts.append(sum(author != node for _, author, _ in knowledge.updates))
    return max(counts)


def _messages(tap: Wiretap, node: NodeId) -> Iterator[Content]:
    def session(one: str, other: str) -> SessionKeys | None:
        is_party = node in (hospital_of(one), hospital_of(other))
        return tap.session_of(one, other) if is_party else None

    return (content for _, content in readable(tap.frames, session))
