"""What one author hands in to a round: an update, signed, and proven where that is asked for."""

from collections.abc import Mapping
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.update import Update
from tclearn.ledger.format.candidate import UpdateEntry


@dataclass(frozen=True, slots=True)
class Contribution:
    """An update with all that goes with it."""

    update: Update | None
    """The update; None of a hidden one, which nobody but its author knows."""
    entry: UpdateEntry
    """What the ledger will say of it."""
    signature: bytes
    """The author's, over the entry."""
    proof: bytes = b""
    """The proof file; empty where nothing is proven."""
    payload: bytes = b""
    """What opens the commitment, masked where updates are hidden; empty where nothing is proven."""
    pledge: bytes = b""
    """The file of the author's pledge; empty where updates are not hidden."""
    payload_signature: bytes = b""
    """The author's over an encrypted payload, for those who open the sum; else empty."""


def sorted_by_author(contributions: Mapping[NodeId, Contribution]) -> list[Contribution]:
    """Contributions in the one order in which all combine them."""
    return [contributions[author] for author in sorted(contributions)]
